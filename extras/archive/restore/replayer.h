#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/key_bounds.h"
#include "engine/store/store.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/restore/replay_options.h"
#include "node/state/command.h"
#include "strata/storage_options.h"

namespace strata::archive {

// For a db file that is lost anyway if the machine crashes.
inline constexpr BtreeOptions kScratchBtree = {.initial_mmap_bytes = 0,
                                               .fsync = false};

// A base, opened as a store, to which entries are applied as a member applies
// them. No timer runs: a lease ends only by its entry. Nothing is synced. Used
// by one thread; calls block while the store's flusher is behind.
class Replayer {
 public:
  // Downloads the base into `directory`, which is replaced. DataLoss if the
  // snapshot is not at the position that its name says.
  static StatusOr<std::unique_ptr<Replayer>> Open(const Archive& archive,
                                                  const BaseName& base,
                                                  const std::string& directory,
                                                  const ReplayOptions& options);
  ~Replayer();

  // Applies the entries that follow position(). With `until`, stops before the
  // first one that could go beyond that revision. DataLoss if an entry does not
  // lead to the revision that was recorded; no call may follow an error.
  Status Apply(std::span<const ArchivedEntry> entries,
               std::optional<Revision> until = std::nullopt);
  // DataLoss if a compaction that was replayed here had another hash. Returns
  // whether there was one to compare.
  StatusOr<bool> CheckHash(const HashCheckpoint& recorded);
  // Compacts without an entry, as `stratautl db compact` does.
  Status Compact(Revision revision);
  // These two change the store without an entry, so only they and Close may
  // follow. Delete takes a revision unless `keys` is empty. Purge removes the
  // past of each range, and may take one too.
  Status Delete(const std::vector<std::string>& keys);
  Status Purge(const std::vector<KeyBounds>& ranges);
  // Writes all changes to the db file, erases what was purged, and closes it.
  Status Close();

  const engine::Store& store() const { return *store_; }
  const Manifest& manifest() const { return manifest_; }
  const Position& position() const { return position_; }
  const std::string& database() const { return database_; }
  Level level() const { return level_; }

 private:
  struct Machine;

  Replayer(const Archive& archive, const Manifest& manifest,
           const std::string& directory, const ReplayOptions& options);
  Status OpenStore(const std::string& directory);
  Status ApplyGroup(std::span<const ArchivedEntry> entries,
                    std::optional<Revision> until);
  Status ApplyOne(const ArchivedEntry& archived, const node::Outline& outline);
  bool SkipsToKeepHistory(const etcdserverpb::InternalRaftRequest& request,
                          Revision recorded);
  Status WriteWithoutEntry(const TxnRequest& txn);
  void Note(const Status& status);
  void Compacted(Revision revision);
  Status WaitForFlusher(size_t max_compactions);
  Status ErasePurged();
  Status Explain(LogIndex index, const Status& status) const;

  const std::string timeline_url_;
  const Manifest manifest_;
  const std::string database_;
  const ReplayOptions options_;
  Level level_ = Level::V3_5();
  Position position_;
  Term term_;
  bool has_purged_ = false;              // so the file may have what was purged
  Revision deferred_compaction_;         // by ReplayOptions::keep_history
  std::deque<Revision> compactions_;     // that may not have finished
  std::vector<node::Outline> outlines_;  // reused for each group

  Mutex mutex_;
  CondVar changed_;
  Status failure_ GUARDED_BY(mutex_);
  Revision compacted_ GUARDED_BY(mutex_);
  std::deque<engine::HashKvResult> hashes_ GUARDED_BY(mutex_);

  std::unique_ptr<Loop> flusher_;
  std::unique_ptr<engine::Store> store_;
  std::unique_ptr<Machine> machine_;
};

}  // namespace strata::archive
