#ifndef STRATA_ENGINE_WORK_COMPACTOR_H_
#define STRATA_ENGINE_WORK_COMPACTOR_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/histogram.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "engine/backend.h"
#include "engine/keyspace/keyspace.h"
#include "engine/store_options.h"
#include "engine/store_stats.h"
#include "engine/work/compaction_hasher.h"
#include "engine/work/erase_queue.h"
#include "engine/work/memtable_flusher.h"
#include "engine/work/shrink_scheduler.h"
#include "engine/work/worker.h"

namespace strata::engine {

// Frees what compactions have made unreadable, in bounded steps. The watermark,
// which refuses reads, is set by the caller, and reaches the backend with the
// log entry that requested the compaction.
//
// Once no reader holds the changes before it (HoldChanges), a compaction
// goes on in stages small enough that memory stays bounded: the index lists
// the unreadable changes, some keys at a time; once the watermark is in the
// backend, they are erased from the key table, a batch at a time. The last
// batch says that it is finished. The index drops them in its later merges.
//
//   revisions  1 ........ 300k ........ 600k .. at
//              [ stage 1 ][  stage 2   ][ stage 3 ]
//
// One change makes at most two others useless, one before it and, if it is a
// tombstone, itself: so a stage removes at most twice its changes.
//
// After a crash the watermark is there, or the log brings it back; what the
// last batches erased stays erased, and the rest starts over: Open() says what
// is left.
//
// Meanwhile the compaction's hash is made (CompactionHasher), which reads the
// new changes and the ranges of the key table that have lost a row.
class Compactor {
 public:
  using Callback = std::function<void()>;
  // Whether a compaction at this revision may begin; called as work, until it
  // returns true.
  using MayBegin = std::function<bool(Revision at)>;

  // `on_erased` is called, as work, when a compaction has erased all its rows.
  // The pointers must outlive this object.
  Compactor(Worker* worker, Backend* backend, Keyspace* keyspace,
            MemtableFlusher* flusher, ShrinkScheduler* shrinker,
            MayBegin may_begin, Callback on_erased, const StoreOptions& options,
            Logger* logger);

  // Once, before any other call. All up to `finished` is compacted. If
  // `scheduled` is later, a crash has interrupted that compaction, and it is
  // resumed. Either is -1 if there was none.
  void Open(Revision finished, Revision scheduled);

  // --- the apply thread ---

  // Frees all before `at`. `sequence` identifies the memtable that has the
  // watermark; 0: the backend has it. `done`, which may be null, is called as
  // Worker::CallAfter does. `hash` is left out if an earlier compaction has not
  // ended.
  void Start(Revision at, uint64_t sequence, Callback done,
             std::optional<CompactionHash> hash);

  // --- any thread ---

  // See Store::HoldChanges.
  void HoldChanges(Revision from) {
    held_from_.store(from.value(), std::memory_order_release);
  }
  void Count(StoreStats* stats) const;

  // --- work ---

  // The index was built from the key table again. The stage starts over.
  void IndexRebuilt() REQUIRES(kWork);
  // After each flush: a compaction may have waited for it. If there is none,
  // the file may be worth shrinking.
  void Resume() REQUIRES(kWork);

 private:
  // A compaction that is still waiting may be replaced by a later one.
  struct Compaction {
    Revision at;
    uint64_t sequence = 0;
    std::vector<Callback> done;
    CompactionHasher hasher;
    std::optional<Time> began = std::nullopt;
    Duration waited = Duration::zero();  // for may_begin_

    // The last revision of the current stage.
    Revision stage;
    std::string resume;  // the keys before this one are listed
    bool index_done = false;
    EraseQueue removed;
    uint64_t erased = 0;
    // How often a batch did not fit on the disk. Each time makes them smaller.
    int no_space = 0;
    bool erased_all = false;  // of all stages: only the hash is to be finished
  };

  void PostStep(Duration delay = Duration::zero()) REQUIRES(mutex_);
  void Step() REQUIRES(kWork);
  // Whether the reader of new changes (HoldChanges) still needs changes that
  // the compaction would remove.
  bool Held(const Compaction& job) const;
  // Runs one step of a stage and sets the pause after it. False if the caller
  // must not post the next step: a flush will, or the backend is broken.
  bool StageStep(Compaction* job, Duration* pause) REQUIRES(kWork);
  void BeginStage(Compaction* job) REQUIRES(kWork);
  bool ListSome(Compaction* job) REQUIRES(kWork);
  size_t EndOfBatch(std::span<const RemovedChange> removed, int no_space) const;
  Status EraseBatch(Compaction* job) REQUIRES(kWork);
  bool Rebuilding() const;
  bool EndStage(Compaction* job) REQUIRES(kWork);
  void Finish(Compaction* job) REQUIRES(kWork);

  Worker* const worker_;
  Backend* const backend_;
  Keyspace* const keyspace_;
  MemtableFlusher* const flusher_;
  ShrinkScheduler* const shrinker_;
  const MayBegin may_begin_;
  const Callback on_erased_;
  const uint64_t batch_;      // StoreOptions::compaction_batch
  const uint64_t stage_min_;  // StoreOptions::compaction_stage
  Logger* const logger_;

  std::atomic<int64_t> held_from_{0};  // written by any thread

  // The revision up to which the index and the key table are compacted.
  Revision swept_ GUARDED_BY(kWork);
  HashedRanges hashed_;  // used only by work

  mutable Mutex mutex_;
  // The front compaction is running; at most one more waits. Only work pops the
  // front, and appending does not move it, so work uses the front without the
  // mutex.
  std::deque<Compaction> queue_ GUARDED_BY(mutex_);
  bool posted_ GUARDED_BY(mutex_) = false;

  // Written by work.
  std::atomic<uint64_t> removed_changes_{0};
  std::atomic<int64_t> last_wall_{0};
  Histogram total_ms_;
  Histogram index_pause_ms_;
  Histogram pause_ms_;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_WORK_COMPACTOR_H_
