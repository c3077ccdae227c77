#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "engine/key_value.h"
#include "engine/stamp.h"

namespace strata::engine {

// One change, as stored: `kv` is an encoded KeyValue, of a tombstone with the
// key alone.
struct Change {
  ChangeId id;
  bool tombstone = false;
  std::string_view kv = {};
  Stamp stamp = {};  // of its revision
};

// The state of a key after one revision.
struct KeyChange {
  Revision revision{};
  Revision create_revision{};
  int64_t version = 0;  // 0: it was deleted
};

// Which changes to read: those of the revisions in [from, end), whole
// revisions, as many as come before either limit is reached, but at least one
// revision.
struct ChangeRequest {
  Revision from{};
  Revision end{};
  uint64_t max_changes = 1000;
  uint64_t max_bytes = 1 << 20;
  // The reader is the one that calls HoldChanges. A compaction that has to wait
  // for it does not refuse it.
  bool held = false;
  bool unstamped = false;  // the caller needs no Change::stamp
  // For reading a revision of any size in parts: the list ends inside one after
  // this many of its changes, and begins at the change `from_sub` of `from`.
  uint32_t max_of_revision = UINT32_MAX;
  uint32_t from_sub = 0;
  // If set, is shown each change in order, without its stamp. One that it
  // rejects counts towards the limits, but is not listed and takes no memory.
  std::function<bool(const Change&)> wanted = nullptr;
};

struct ChangeList {
  std::vector<Change> changes;
  Revision next{};                  // where to continue
  uint32_t next_sub = 0;            // 0 unless it ends inside a revision
  std::shared_ptr<const void> pin;  // keeps what `changes` point to
};

}  // namespace strata::engine
