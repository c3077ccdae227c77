#pragma once

#include <cstdint>

#include "base/histogram.h"

namespace strata::engine {

// A store's statistics since it was opened. A value. Durations are in seconds,
// unless their names say milliseconds.
struct StoreStats {
  uint64_t ranges = 0;
  uint64_t puts = 0;
  uint64_t deletes = 0;  // requests, not keys
  uint64_t txns = 0;     // of more than one operation
  uint64_t put_bytes = 0;
  uint64_t keys = 0;  // now

  uint64_t removed_changes = 0;       // by compactions
  int64_t last_compaction_wall = 0;   // nanoseconds since 1970; 0: none yet
  HistogramValue compaction_ms = {};  // from its first step to its last
  HistogramValue compaction_index_pause_ms = {};  // steps in the index
  HistogramValue compaction_pause_ms = {};        // and in the backend

  HistogramValue commit = {};  // writing and syncing a memtable
  HistogramValue commit_write = {};
  HistogramValue hash = {};
  HistogramValue hash_revision = {};
  HistogramValue snapshot = {};
  HistogramValue shrink = {};  // on request
  bool shrinking = false;
  uint64_t shrink_written_bytes = 0;
  uint64_t readers = 0;         // of states that are no longer the newest
  uint64_t index_rebuilds = 0;  // after damage
};

// The hash of the whole store, as etcd's Maintenance.Hash.
struct HashResult {
  uint32_t hash = 0;
  int64_t revision = 0;
};

}  // namespace strata::engine
