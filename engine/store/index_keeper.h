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

namespace strata {

// Writes the key index to a file from time to time, so that a start takes it
// from there and reads only the changes since. Then it lets the index lie in
// the file as far as it has not changed, which gives its memory back.
//
//   pack    the leaves, some at a time, while changes come and go: what the
//           file gets of those does not matter, as a start redoes all changes
//           after the revision at which it was begun
//   wait    until the backend has all that the file may have
//   record  the file in the backend (meta::kIndexFile)
//   adopt   the file as the place of unchanged keys; the one before goes
//
// A file is of use as long as no compaction erases changes after its revision;
// whoever does, us or etcd, has said so in the backend before. So one of ours
// at a later revision waits for a newer file (MayCompact). Users who keep some
// minutes of history, as Kubernetes does, never see that.
//
// After a crash there is the file that the backend names, whole, or none, and
// others that nobody names and the next start removes. A file is worth the time
// that it saves and no more: whatever is wrong with it, the backend has all.
class IndexKeeper {
 public:
  // All but `options` outlive it.
  IndexKeeper(Worker* worker, Backend* backend, Keyspace* keyspace,
              const LeaseTable* leases, MemtableFlusher* flusher,
              Compactor* compactor, IndexFileOptions options, Logger* logger);

  // Once, before any other call: the file that the index was taken from, if it
  // was. Removes all others. Fails as the backend does.
  Status Open(const std::optional<IndexFileRecord>& loaded) EXCLUDES(kWork);

  // After each flush.
  void GoOn() REQUIRES(kWork);
  // Whether a compaction at `at` may begin to erase. If not, does a step
  // towards it, and is to be asked again.
  bool MayCompact(Revision at) REQUIRES(kWork);

 private:
  enum class Phase { kIdle, kPack, kWait, kAdopt };

  void PostStep(Duration delay) REQUIRES(kWork);
  void Step() REQUIRES(kWork);
  void TakeStep() REQUIRES(kWork);
  // Whether a start would have to redo so many changes that a new file is worth
  // its writing, `times` over.
  bool IsWorthIt(uint64_t times = 1) const REQUIRES(kWork);
  Status Begin() REQUIRES(kWork);
  Status Pack() REQUIRES(kWork);
  void AddNotes() REQUIRES(kWork);
  Status Record() REQUIRES(kWork);
  void Adopt() REQUIRES(kWork);
  // Takes back what was begun; another try comes later.
  void GiveUp(const Status& why) REQUIRES(kWork);
  // A compaction goes on without a file.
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
  // No file is begun before the first, and only an overdue one before the
  // second.
  Time pause_end_ GUARDED_BY(kWork) = {};
  Time rest_end_ GUARDED_BY(kWork) = {};

  // Of the file that is being written.
  IndexFileRecord coming_ GUARDED_BY(kWork);
  std::unique_ptr<IndexFileWriter> writer_ GUARDED_BY(kWork);
  Time began_ GUARDED_BY(kWork) = {};
  uint64_t sequence_ GUARDED_BY(kWork) = 0;  // of the memtable, at its end
  std::string resume_ GUARDED_BY(kWork);
  std::shared_ptr<const IndexFile> file_ GUARDED_BY(kWork);
};

}  // namespace strata

#endif  // STRATA_ENGINE_STORE_INDEX_KEEPER_H_
