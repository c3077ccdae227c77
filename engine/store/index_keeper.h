#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <vector>

#include "base/logger.h"
#include "engine/backend.h"
#include "engine/background/memtable_flusher.h"
#include "engine/background/worker.h"
#include "engine/background/write_pacer.h"
#include "engine/index/layer_merge.h"
#include "engine/read/keyspace.h"
#include "engine/store/index_copies.h"
#include "engine/store/index_files.h"
#include "engine/store_options.h"

namespace strata::engine {

// Keeps the layers of the key index few and in files, so that they take no
// private memory and a start reads only the changes after them:
//
//   delta    takes new changes, until it is frozen between two revisions
//   frozen   immutable, so a merge reads it in pieces and without a lock
//   run      the merge's result, which replaces its inputs for readers
//   named    listed in the backend's manifest, so that a start uses it
//   removed  once a manifest without it is in the backend
//
// The layers always cover consecutive spans of revisions, without gap or
// overlap. A run is named only once the backend has all of its changes: the
// index must never be ahead of the rows that it points to, since replaying the
// log would add those changes twice.
//
// The exception is a large revision, which several layers in memory share. A
// file has all of those or none. Its range deletes read the layers below them
// until they are merged and flushed, so those files are not removed before.
//
// A small merge interrupts a large one. Without files, or while they cannot be
// written, the runs are kept in memory.
//
// Compacted changes leave the files in one of three ways (Reclaim): the oldest
// file is dropped when all its keys are gone; all files are merged into one;
// or, on a disk without space for that, they are merged into memory, removed,
// and written again.
//
// Each file records which values it has copies of. If the user has changed the
// size limit for copies, a merge drops copies, or adds them from the key table.
//
// Files are usable until a compaction erases changes after their revision; both
// Strata and etcd record a compaction in the backend before erasing. So our
// compactions wait until the named files reach their revision.
//
// After a crash the named files are complete, and the next start removes all
// others. Whatever is wrong with a file, the backend has all the data.
class IndexKeeper {
 public:
  // All arguments except `options` must outlive this object.
  IndexKeeper(Worker* worker, Backend* backend, Keyspace* keyspace,
              MemtableFlusher* flusher, WritePacer* pacer,
              IndexFileOptions options, Logger* logger);

  // See WorkOptions::yields_disk. Call before Open.
  void StopYielding() { yields_ = false; }
  // Call once, before any other method, with the files that the index was
  // loaded from. Writes nothing to the backend yet, as the caller may still
  // refuse the database. `read_bytes`: see Restored.
  void Open(IndexManifest loaded, uint64_t read_bytes) EXCLUDES(kWork);
  // The index was replaced by one that uses none of the named files.
  void IndexRebuilt() REQUIRES(kWork);
  // Call after each flush and each compaction.
  void Wake() REQUIRES(kWork);
  // Whether a compaction at `at` may begin to erase. If not, the caller must
  // ask again later.
  bool MayCompact(Revision at) REQUIRES(kWork);
  // Whether a merge of all frozen layers would change their copies of values.
  bool WouldConvert() REQUIRES(kWork) { return ChooseToConvert(Look()) > 0; }
  // Abandons the running merges, and begins to merge the oldest `count` layers
  // into a file. Returns the file's id, or 0 if `count` is 0.
  StatusOr<uint64_t> MergeOldest(size_t count) REQUIRES(kWork);
  bool IsWriting(uint64_t file_id) const REQUIRES(kWork);
  // Ends the merges in the background, which Close would discard. Any thread.
  void StopMerging() { stopped_ = true; }
  // Brings the files up to the last compaction, so that it need not wait.
  // REQUIRES: all changes are flushed, and no step follows.
  void CatchUp() REQUIRES(kWork) { WriteLastRun(/*merges=*/false); }
  // See IndexFileOptions::write_on_close.
  // REQUIRES: all changes are flushed, and no more work follows.
  void Close() REQUIRES(kWork);

  // --- Store::Ingest, which calls these in order, as one piece of work ---

  // Writes most of what precedes the run. False if no run can be added now.
  bool PrepareForRun() REQUIRES(kWork);
  struct NewRun {
    RunOutput output = {};
    uint16_t value_bytes = 0;
    Layers below = {};  // all that have changes
    // The last of them, if the run replaces it. Its keys precede the first key.
    std::shared_ptr<const Layer> joined = nullptr;
  };
  // REQUIRES: no change is made until the run is added or given up
  std::optional<NewRun> BeginRun(std::string_view first_key) REQUIRES(kWork);
  // These changes are in few runs already, so a pause need not merge them.
  void CountRun(uint64_t changes) REQUIRES(kWork) {
    settled_changes_ += changes;
  }
  // Names the run's file if it was added, and otherwise removes it.
  void EndRun() REQUIRES(kWork);

 private:
  enum class Purpose {
    kOrdinary,    // writes new changes, or keeps the layers few
    kDropOldest,  // see FindDeadLayer
    kReclaim,
    kReclaimInMemory,
  };
  struct Job {
    std::unique_ptr<LayerMerge> merge;
    SweepState swept;
    Time began;
    Purpose purpose;
  };
  // A copy of the state on which decisions are based.
  struct Snapshot {
    Layers frozen;
    SweepState swept;
    uint64_t changes = 0;
  };

  Time Now() const { return worker_->loop()->Now(); }
  bool Paused() const;
  bool UsesFiles() const REQUIRES(kWork);
  Snapshot Look() const;
  void PostStep(Duration delay) REQUIRES(kWork);
  void Step() REQUIRES(kWork);
  // Returns whether there is more to do.
  bool Advance() REQUIRES(kWork);
  // The size of the delta's rows, as a number of ordinary changes.
  uint64_t DeltaWeight() REQUIRES(kWork);
  // Freezes the delta if it has `min_changes`, or a compaction waits for it.
  // Returns whether a compaction does.
  bool MaybeFreeze(uint64_t min_changes) REQUIRES(kWork);
  size_t CountUnwritten(LayerSpan layers) const REQUIRES(kWork);
  // How many of the newest layers are worth merging. `settle`: writes have
  // paused.
  size_t Choose(const Snapshot& index, bool settle) REQUIRES(kWork);
  // Measures the rate of writes, to start or end an OverwriteBurst, during
  // which large values are not copied into the index.
  void WatchForBurst() REQUIRES(kWork);
  // Updates the index's options, which depend on the size of its files and on
  // whether an OverwriteBurst is active.
  void SetIndexOptions() REQUIRES(kWork) REQUIRES(keyspace_->lock);
  bool AddsCopies() const REQUIRES(kWork);
  // Returns how many of the newest layers to merge, so that their copies of
  // values match the current size limit. See IndexFileOptions::converts.
  size_t ChooseToConvert(const Snapshot& index) REQUIRES(kWork);
  ConversionCost CostToConvert(LayerSpan layers) const;
  // Estimates the most bytes that a merge of these layers writes if it also
  // adds and drops copies of values to match the current size limit.
  uint64_t ConvertedBytes(LayerSpan layers) const;
  bool HasSpaceToConvert(LayerSpan layers) const;
  Status MaybeBegin() REQUIRES(kWork);
  Status Begin(const Snapshot& index, size_t count, bool paced) REQUIRES(kWork);
  // Begins a merge that frees the space of compacted changes, if one is due.
  // REQUIRES: no merge is running
  Status Reclaim(const Snapshot& index, bool paced) REQUIRES(kWork);
  bool WantsShortcuts(LayerSpan inputs, bool closing) const REQUIRES(kWork);
  Status AddJob(LayerSpan inputs, const SweepState& swept, Purpose purpose,
                bool paced) REQUIRES(kWork);
  Status Continue() REQUIRES(kWork);
  Status FinishJobs() REQUIRES(kWork);
  bool TakesRun() const REQUIRES(kWork);
  // Whether a load is adding runs, so that a merge would soon be repeated.
  bool AwaitsRuns() const REQUIRES(kWork);
  bool WriteFrozenLayers() REQUIRES(kWork);  // false after an error
  void PaceWriters() REQUIRES(kWork);
  void WriteLastRun(bool merges) REQUIRES(kWork);
  // Abandons all merges; a later step tries again.
  void GiveUp(const Status& why) REQUIRES(kWork);
  void NameFiles() REQUIRES(kWork);
  void WriteManifest(IndexManifest manifest) REQUIRES(kWork);
  // Removes unused files, and sizes the delta for the others.
  void FilesChanged() REQUIRES(kWork);

  Worker* const worker_;
  Backend* const backend_;
  Keyspace* const keyspace_;
  MemtableFlusher* const flusher_;
  WritePacer* const pacer_;
  const IndexFileOptions options_;
  Logger* const logger_;
  bool yields_ = true;  // constant from Open on

  std::atomic<bool> stopped_ = false;
  IndexDirectory directory_ GUARDED_BY(kWork);
  CopySource copy_source_ GUARDED_BY(kWork);
  OverwriteBurst burst_ GUARDED_BY(kWork);
  // A replaced file is still read: see KeyIndex::LentFiles.
  bool awaits_lent_ GUARDED_BY(kWork) = false;
  bool warned_of_space_ GUARDED_BY(kWork) = false;
  bool warned_of_residence_ GUARDED_BY(kWork) = false;
  IndexManifest named_ GUARDED_BY(kWork);
  // The last compaction that has wanted to begin, or may have begun.
  Revision compacting_ GUARDED_BY(kWork);
  // Each has newer layers than the one before, which waits for it.
  std::vector<Job> jobs_ GUARDED_BY(kWork);
  std::optional<Time> posted_for_ GUARDED_BY(kWork);
  Time next_freeze_ GUARDED_BY(kWork) = {};
  Time runs_until_ GUARDED_BY(kWork) = {};               // see AwaitsRuns
  std::optional<Time> backoff_until_ GUARDED_BY(kWork);  // after an error
  // KeyIndex::changes() when it was last seen to grow, and at the last pause.
  uint64_t seen_changes_ GUARDED_BY(kWork) = 0;
  Time seen_at_ GUARDED_BY(kWork) = {};
  uint64_t settled_changes_ GUARDED_BY(kWork) = 0;
  // KeyIndex::changes() and WritePacer::written() when the delta began. The
  // latter is negative for a delta that Open was given.
  uint64_t delta_from_changes_ GUARDED_BY(kWork) = 0;
  int64_t delta_from_bytes_ GUARDED_BY(kWork) = 0;
};

}  // namespace strata::engine
