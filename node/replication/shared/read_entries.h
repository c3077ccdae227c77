#pragma once

#include <cstdint>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "node/replication/shared/envelope.h"
#include "raft/types.h"
#include "strata/replication.h"

namespace strata::node {

// Where to read a shared log, and how to verify it.
struct ReadPlan {
  // The last applied entry.
  LogIndex index = {};
  uint64_t writer = 0;
  uint64_t sequence = 0;
  // Whether to verify that the log has that entry, even if the next one is
  // missing or shows it.
  bool verify = false;
  // Whether the log's snapshot has shown that, so that it may be trimmed.
  bool vouched_for = false;
  uint64_t own_writer = 0;  // its requests are known to be valid
  Duration wait = {};
};

struct ReadEntry {
  Envelope header = {};
  uint64_t bytes = 0;      // in the log
  raft::Entry entry = {};  // its data is the request, if there is one
};

struct ReadOutcome {
  std::vector<ReadEntry> entries = {};  // valid even after an error
  // OutOfRange: continue from a snapshot.
  Status status = {};
};

// Reads the entries after plan.index, up to the first that cannot be applied.
// Returns none from a log that has another entry at plan.index. Blocks.
ReadOutcome ReadEntries(Replication* log, const ReadPlan& plan);

}  // namespace strata::node
