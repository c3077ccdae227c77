#ifndef STRATA_ENGINE_STORE_INDEX_KEEPER_H_
#define STRATA_ENGINE_STORE_INDEX_KEEPER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop/reclaimer.h"
#include "engine/backend.h"
#include "engine/index/index_file.h"
#include "engine/keyspace/keyspace.h"
#include "engine/store/index_notes.h"
#include "engine/store/lease_table.h"
#include "engine/store_options.h"
#include "engine/work/compactor.h"
#include "engine/work/memtable_flusher.h"
#include "engine/work/worker.h"

namespace strata::engine {

// Writes the key index to a file from time to time, so that a start takes it
// from there and reads only the changes since. Unchanged parts of the index are
// then served from the file, which frees their memory.
//
//   pack    the leaves, some at a time, while changes come and go: what the
//           file gets of those does not matter, as a start redoes all changes
//           after the revision at which it was begun
//   wait    until the backend has all that the file may have
//   record  the file in the backend (meta::kIndexFile)
//   adopt   the file as the place of unchanged keys; the one before goes
//
// A file is usable until a compaction erases changes after its revision; both
// Strata and etcd record a compaction in the backend before erasing. So our
// compactions at a later revision wait for a newer file (MayCompact). Users who
// keep some minutes of history, as Kubernetes does, never see this wait.
//
// After a crash, the file that the backend names, if any, is complete; the next
// start removes all other files. A file only saves time: whatever is wrong with
// it, the backend has all the data.
class IndexKeeper {
 public:
  // All arguments except `options` must outlive this object.
  IndexKeeper(Worker* worker, Backend* backend, Keyspace* keyspace,
              const LeaseTable* leases, MemtableFlusher* flusher,
              Compactor* compactor, IndexFileOptions options, Logger* logger);

  // Call once, before any other method. `loaded` is the file that the index
  // came from, if any; unless it is `named` by the backend, it will be after
  // the first flush. Removes all other files.
  void Open(const std::optional<IndexFileRecord>& loaded, bool named)
      EXCLUDES(kWork);

  // The index was replaced by one that came from `file`, if any. Forgets all
  // other files.
  void IndexRebuilt(const std::optional<IndexFileRecord>& file) REQUIRES(kWork);

  // After each flush.
  void GoOn() REQUIRES(kWork);
  // Whether a compaction at `at` may begin to erase. If not, takes a step
  // towards a new file, and the caller must ask again.
  bool MayCompact(Revision at) REQUIRES(kWork);
  // Writes a last file in one go: see IndexFileOptions::write_on_close.
  // REQUIRES: all changes are flushed, and no more work follows.
  void Close() REQUIRES(kWork);

 private:
  enum class Phase { kIdle, kPack, kWait, kAdopt };

  void PostStep(Duration delay) REQUIRES(kWork);
  void Step() REQUIRES(kWork);
  void TakeStep() REQUIRES(kWork);
  // Changes since the current file was begun; a revision may have many.
  uint64_t Changes() const REQUIRES(kWork);
  bool Rebuilding() const;
  // Whether the next file may not wait for the end of the rest.
  bool IsOverdue() const REQUIRES(kWork);
  // Whether a start would have to redo at least `times` times the number of
  // changes that justifies a new file.
  bool IsWorthIt(uint64_t times = 1) const REQUIRES(kWork);
  Status Begin() REQUIRES(kWork);
  Status Pack() REQUIRES(kWork);
  Status Record() REQUIRES(kWork);
  void Adopt() REQUIRES(kWork);
  // Abandons the file being written; a later step tries again.
  void GiveUp(const Status& why) REQUIRES(kWork);
  // Forgets the current file, so that a compaction can go on without one.
  void Drop() REQUIRES(kWork);
  Status WriteMeta(const std::optional<IndexFileRecord>& record)
      REQUIRES(kWork);
  std::string PathOf(const IndexFileRecord& record) const;
  void RemoveAllBut(const std::optional<IndexFileRecord>& kept);

  Worker* const worker_;
  Backend* const backend_;
  Keyspace* const keyspace_;
  const LeaseTable* const leases_;
  MemtableFlusher* const flusher_;
  Compactor* const compactor_;
  const IndexFileOptions options_;
  Logger* const logger_;
  Reclaimer reclaimer_;

  Phase phase_ GUARDED_BY(kWork) = Phase::kIdle;
  std::optional<Time> posted_for_ GUARDED_BY(kWork);
  bool awaited_ GUARDED_BY(kWork) = false;  // by a compaction
  std::optional<IndexFileRecord> current_ GUARDED_BY(kWork);
  bool unnamed_ GUARDED_BY(kWork) = false;          // current_, by the backend
  uint64_t current_changes_ GUARDED_BY(kWork) = 0;  // KeyIndex::changes() then
  // No file is begun before pause_end_, and only an overdue file before
  // rest_end_.
  Time pause_end_ GUARDED_BY(kWork) = {};
  Time rest_end_ GUARDED_BY(kWork) = {};

  // State of the file being written.
  IndexFileRecord coming_ GUARDED_BY(kWork);
  uint64_t coming_changes_ GUARDED_BY(kWork) = 0;
  std::unique_ptr<IndexFileWriter> writer_ GUARDED_BY(kWork);
  Time began_ GUARDED_BY(kWork) = {};
  uint64_t sequence_ GUARDED_BY(kWork) = 0;  // of the memtable, at its end
  std::string resume_ GUARDED_BY(kWork);
  std::shared_ptr<const IndexFile> file_ GUARDED_BY(kWork);
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_INDEX_KEEPER_H_
