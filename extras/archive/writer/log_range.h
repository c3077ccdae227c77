#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"

namespace strata::archive {

struct LogRange {
  LogIndex from = {};
  // An entry that is known to be committed. No later one is returned.
  LogIndex through = {};
  Term through_term = {};
  // Reading stops once the entries from `counted_from` on have this size.
  LogIndex counted_from = {};
  uint64_t max_bytes = 0;
};

// Reads consecutive committed entries from a write-ahead log that is in use.
// They begin with the first entry of `range` that the log still has. Entries
// that raft or a received snapshot has replaced are never returned.
StatusOr<std::vector<raft::Entry>> ReadLogRange(Env* env,
                                                const std::string& directory,
                                                const LogRange& range);

}  // namespace strata::archive
