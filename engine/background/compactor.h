#pragma once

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
#include "base/long_step.h"
#include "base/mutex.h"
#include "engine/backend.h"
#include "engine/background/compaction_hasher.h"
#include "engine/background/erase_queue.h"
#include "engine/background/memtable_flusher.h"
#include "engine/background/shrink_scheduler.h"
#include "engine/background/worker.h"
#include "engine/background/write_pacer.h"
#include "engine/read/keyspace.h"
#include "engine/store_options.h"
#include "engine/store_stats.h"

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
// After a crash the watermark is there, or the log brings it back. The record
// meta::kCompactionProgress has the finished stages, and the keys that the next
// one has finished. A resumed stage works on slices of the keys, short ones
// first, and skips the rows that are gone, so even a program that runs only
// briefly moves it on. etcd ignores the record, and starts over.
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
            WritePacer* pacer, MayBegin may_begin, Callback on_erased,
            const StoreOptions& options, Logger* logger);

  // Takes longer steps, without pauses (WorkOptions::yields_disk). And while
  // writes come fast, a compaction that frees little waits briefly for the next
  // one: both would copy the same leaves. Call before Open.
  void StopYielding() { yields_ = false; }
  // Once, before any other call. All up to `finished` is compacted. If
  // `scheduled` is later, that compaction is resumed. Either is -1 if there was
  // none.
  Status Open(Revision finished, Revision scheduled);
  // The last revision that an unfinished compaction says it has worked on, or
  // 0.
  static StatusOr<Revision> ErasingUpTo(const View& view);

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
  // See Store::AfterCompactions.
  void AfterAll(const Callback& done);
  bool idle() const;
  void Count(StoreStats* stats) const;

  // --- work ---

  // The index was built from the key table again. The slice starts over.
  void IndexRebuilt() REQUIRES(kWork);
  // After each flush: a compaction may have waited for it. If there is none,
  // the file may be worth shrinking.
  void Resume() REQUIRES(kWork);
  // Does this program's share of the compactions that need not wait: a tenth of
  // a second's work, or up to a second's until they have freed twice as much as
  // it has written. Makes no hash.
  // REQUIRES: all changes are flushed, and no step follows.
  void Close() REQUIRES(kWork);

 private:
  // The record meta::kCompactionProgress: three big-endian numbers, and a key.
  // Rows never come back, so it stays true whatever program opens the backend.
  struct Progress {
    std::string Encode() const;
    static Progress Decode(std::string_view bytes);

    Revision swept = {};  // the key table is compacted up to here
    Revision stage = {};  // the last revision of the current stage; 0: none
    // The stage has finished the keys before `key`, which had `erased` changes.
    uint64_t erased = 0;
    std::string key = {};
  };

  // The keys from Progress::key on that are listed, and then erased, together.
  struct Slice {
    std::string end = {};  // the keys before this one are listed
    uint64_t steps = 0;    // of listing
    bool listed = false;
    bool is_last = false;  // of its stage
    uint64_t changes = 0;
    EraseQueue removed = {};
  };

  // A compaction that is still waiting may be replaced by a later one.
  struct Compaction {
    Revision at;
    uint64_t sequence = 0;
    std::vector<Callback> done;
    CompactionHasher hasher;
    std::optional<Time> began = std::nullopt;
    Duration waited = Duration::zero();  // for readers and may_begin_
    // How often a batch did not fit on the disk. Each time makes them smaller.
    int no_space = 0;
    bool erased_all = false;  // of all stages: only the hash is to be finished
    // WritePacer::written() at the request, and at the last look.
    uint64_t added = 0;
    uint64_t seen = 0;
    // It may wait for the next one until that reaches this; 0: no longer.
    uint64_t patience = 0;
    Time requested = {};
  };

  void PostStep(Duration delay = Duration::zero()) REQUIRES(mutex_);
  void Step() REQUIRES(kWork);
  void MaybeShrink() REQUIRES(kWork);
  // Null if there is none, or the backend or the index cannot be used.
  Compaction* Front() REQUIRES(kWork);
  // If the first compaction waits for the next, returns how long. Joins the two
  // once there is one.
  std::optional<Duration> AwaitNext() REQUIRES(kWork, mutex_);
  // If `job` must wait for a reader or for may_begin_, returns how long.
  std::optional<Duration> Wait(Compaction* job) REQUIRES(kWork);
  // Runs one step of a stage and sets the pause after it. False if the caller
  // must not post the next step: a flush will, or the backend is broken.
  bool StageStep(Compaction* job, Duration* pause) REQUIRES(kWork);
  void BeginStage(const Compaction& job) REQUIRES(kWork);
  void ListSome() REQUIRES(kWork);
  size_t EndOfBatch(std::span<const RemovedChange> removed, int no_space) const;
  // How many of `removed`, from the first on, the key table lacks.
  size_t CountErased(std::span<const RemovedChange> removed) const;
  // The progress once the slice is erased.
  Progress AfterSlice() const REQUIRES(kWork);
  void Record(const Compaction& job, const Progress& progress,
              Batch* batch) const REQUIRES(kWork);
  Status EraseBatch(const Compaction& job) REQUIRES(kWork);
  void EndSlice(Compaction* job) REQUIRES(kWork);
  void ShowProgress(const Compaction& job) REQUIRES(kWork);
  void Finish(Compaction* job) REQUIRES(kWork);

  Worker* const worker_;
  Backend* const backend_;
  Keyspace* const keyspace_;
  MemtableFlusher* const flusher_;
  ShrinkScheduler* const shrinker_;
  WritePacer* const pacer_;
  const MayBegin may_begin_;
  const Callback on_erased_;
  const uint64_t batch_;      // StoreOptions::compaction_batch
  const uint64_t stage_min_;  // StoreOptions::compaction_stage
  Logger* const logger_;
  bool yields_ = true;  // constant from Open on

  std::atomic<int64_t> held_from_{0};  // written by any thread

  Progress progress_ GUARDED_BY(kWork);
  Slice slice_ GUARDED_BY(kWork);
  std::optional<LongStep> shown_ GUARDED_BY(kWork);
  uint64_t slice_steps_ GUARDED_BY(kWork) = UINT64_MAX;  // at most
  // Whether the stage may list rows that were erased before Open.
  bool resumed_ GUARDED_BY(kWork) = false;
  // Since Open.
  uint64_t commits_ GUARDED_BY(kWork) = 0;
  uint64_t freed_bytes_ GUARDED_BY(kWork) = 0;
  HashedRanges hashed_;  // used only by work

  mutable Mutex mutex_;
  // The front compaction is running; at most one more waits. Only work pops the
  // front, and appending does not move it, so work uses the front without the
  // mutex.
  std::deque<Compaction> queue_ GUARDED_BY(mutex_);
  bool posted_ GUARDED_BY(mutex_) = false;
  // Compaction::added of the last one that has begun.
  uint64_t added_before_ GUARDED_BY(mutex_) = 0;

  // Written by work.
  std::atomic<uint64_t> removed_changes_{0};
  std::atomic<int64_t> last_wall_{0};
  Histogram total_ms_;
  Histogram index_pause_ms_;
  Histogram pause_ms_;
};

}  // namespace strata::engine
