#ifndef STRATA_ENGINE_STORE_INDEX_KEEPER_H_
#define STRATA_ENGINE_STORE_INDEX_KEEPER_H_

#include <atomic>
#include <memory>
#include <optional>
#include <vector>

#include "base/logger.h"
#include "engine/backend.h"
#include "engine/index/layer_merge.h"
#include "engine/keyspace/keyspace.h"
#include "engine/store/index_files.h"
#include "engine/store_options.h"
#include "engine/work/memtable_flusher.h"
#include "engine/work/worker.h"

namespace strata::engine {

// Keeps the layers of the key index few and in files, so that they take no
// private memory and a start reads only the changes after them:
//
//   freeze  the delta, between two revisions
//   merge   frozen layers into a run, a piece at a time and without a lock
//   name    the runs in the backend, once it has all their changes
//
// A small merge interrupts a large one. Without files, or while they cannot be
// written, the runs are kept in memory.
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
              MemtableFlusher* flusher, IndexFileOptions options,
              Logger* logger);

  // Call once, before any other method, with the files that the index was
  // loaded from. Writes nothing to the backend yet, as the caller may still
  // refuse the database.
  void Open(IndexManifest loaded) EXCLUDES(kWork);
  // The index was replaced by one that uses none of the named files.
  void IndexRebuilt() REQUIRES(kWork);
  // Call after each flush and each compaction.
  void Wake() REQUIRES(kWork);
  // Whether a compaction at `at` may begin to erase. If not, the caller must
  // ask again later.
  bool MayCompact(Revision at) REQUIRES(kWork);
  // Abandons the running merges, and begins to merge the oldest `count` layers
  // into a file. Returns the file's id. REQUIRES: count > 0
  StatusOr<uint64_t> MergeOldest(size_t count) REQUIRES(kWork);
  bool IsWriting(uint64_t file_id) const REQUIRES(kWork);
  // Ends the merges in the background, which Close would discard. Any thread.
  void StopMerging() { stopped_ = true; }
  // See IndexFileOptions::write_on_close.
  // REQUIRES: all changes are flushed, and no more work follows.
  void Close() REQUIRES(kWork);

 private:
  struct Job {
    std::unique_ptr<LayerMerge> merge;
    SweepState swept;
    Time began;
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
  // Freezes the delta if it has `min_changes`, or a compaction waits for it.
  // Returns whether a compaction does.
  bool MaybeFreeze(uint64_t min_changes) REQUIRES(kWork);
  size_t CountUnwritten(LayerSpan layers) const REQUIRES(kWork);
  // How many of the newest layers are worth merging. `settle`: writes have
  // paused.
  size_t Choose(const Snapshot& index, bool settle) REQUIRES(kWork);
  Status MaybeBegin() REQUIRES(kWork);
  Status Begin(const Snapshot& index, size_t count, bool paced) REQUIRES(kWork);
  Status Continue() REQUIRES(kWork);
  void WriteLastRun() REQUIRES(kWork);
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
  const IndexFileOptions options_;
  Logger* const logger_;

  std::atomic<bool> stopped_ = false;
  IndexDirectory directory_ GUARDED_BY(kWork);
  IndexManifest named_ GUARDED_BY(kWork);
  // Each has newer layers than the one before, which waits for it.
  std::vector<Job> jobs_ GUARDED_BY(kWork);
  std::optional<Time> posted_for_ GUARDED_BY(kWork);
  Time next_freeze_ GUARDED_BY(kWork) = {};
  std::optional<Time> backoff_until_ GUARDED_BY(kWork);  // after an error
  // KeyIndex::changes() when it was last seen to grow, and at the last pause.
  uint64_t seen_changes_ GUARDED_BY(kWork) = 0;
  Time seen_at_ GUARDED_BY(kWork) = {};
  uint64_t settled_changes_ GUARDED_BY(kWork) = 0;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_INDEX_KEEPER_H_
