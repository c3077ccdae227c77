#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>

#include "base/loop.h"
#include "base/rw_lock.h"
#include "base/sharded_pointer.h"
#include "base/thread_annotations.h"
#include "base/types.h"
#include "engine/history/block_cache.h"
#include "engine/index/key_index.h"
#include "engine/index/layer_merge.h"
#include "engine/index/memtable.h"
#include "engine/read/compaction_hash.h"
#include "engine/read/damage_recovery.h"
#include "engine/read/history_pins.h"
#include "engine/read/place_list.h"
#include "engine/read/row_cache.h"
#include "engine/read/spare_cursors.h"
#include "engine/read/time_tree.h"

namespace strata::engine {

namespace keep {
class KnownRows;  // engine/history/row_cursor.h
struct Plan;      // engine/history/table.h
struct Progress;  // engine/history/progress.h
}  // namespace keep

// The readers' view of the store: the current and past keys, and where their
// values are stored. The functions of range.h, read_changes.h and hash.h read
// it; the apply thread and the background work change it.
//
// Three kinds of thread meet at the lock:
//
//   readers       share it, for a bounded number of keys at a time
//   apply thread  holds it alone for each change of the index; a change is seen
//                 once `newest` has its revision
//   work          holds it alone to replace layers of the index, and to show
//                 another state of the memtable and the backend
struct Keyspace {
  Revision revision() const {
    return Revision(newest.load(std::memory_order_acquire));
  }
  // Includes the revisions that are withheld (Store::Withhold).
  Revision written() const {
    return std::max(Revision(withheld.load(std::memory_order_acquire)),
                    revision());
  }
  Revision compact_revision() const {
    const ReaderLock shared(&lock);
    return compacted;
  }
  // The index and the key table can serve all revisions from this one on. It
  // lags behind `compacted` until the versions that rules keep are saved.
  Revision intact_revision() const {
    const ReaderLock shared(&lock);
    return std::min(saved, compacted);
  }
  std::shared_ptr<const ReadState> CurrentState() const {
    const ReaderLock shared(&lock);
    return state.Share();
  }

  void CountRanges(uint64_t count) const {
    ranges.local().fetch_add(count, std::memory_order_relaxed);
  }
  // Like from.Value(), and reports damage.
  StatusOr<std::string_view> Value(const ReadState& from, const KeyState& key,
                                   std::string_view located = {}) const {
    StatusOr<std::string_view> value = from.Value(key, located);
    if (!value.ok()) damage->ReportBackend(value.status());
    return value;
  }

  DamageRecovery no_recovery;
  DamageRecovery* damage = &no_recovery;  // set before the keyspace is used
  const Loop* clock = nullptr;            // likewise; may stay null

  mutable RwLock lock;
  // Set from the discovery of damage in the index until background work has
  // been notified of the new index. That work must not touch the index while it
  // is set.
  bool rebuilding GUARDED_BY(lock) = false;
  KeyIndex index GUARDED_BY(lock);
  ShardedPointer<const ReadState> state GUARDED_BY(lock);
  Revision compacted GUARDED_BY(lock){-1};  // -1: never
  // Kept history. Null, and all is saved, if there has never been any.
  ShardedPointer<const keep::Plan> kept_plan GUARDED_BY(lock);
  ShardedPointer<const keep::Progress> kept_progress GUARDED_BY(lock);
  Revision saved GUARDED_BY(lock){INT64_MAX};  // as in `kept_progress`
  // The hashes recorded by recent compactions, oldest first.
  std::deque<CompactionHash> compaction_hashes GUARDED_BY(lock);
  mutable HistoryPins pins;
  std::optional<CacheBudget> own_budget;  // of the three caches
  mutable keep::BlockCache history_blocks;
  // Null while a commit changes the blocks or marks of kept history.
  ShardedPointer<keep::KnownRows> kept_rows GUARDED_BY(lock);
  // A store uses one of these two, depending on whether it is compressed.
  mutable PlaceList places;
  mutable RowCache cache{[this] {
    const ReaderLock shared(&lock);
    return Total(index.frozen()).changes + index.delta().summary().changes;
  }};

  // The revision that reads see. Written by the apply thread.
  std::atomic<int64_t> newest{1};
  std::atomic<int64_t> withheld{0};  // the last revision that ever was
  mutable ThreadShards ranges;
  mutable SpareCursors cursors{this};
  mutable TimeTree recent_times;
  mutable TimeTree kept_times;
};

}  // namespace strata::engine
