#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "engine/btree/pinned_backend.h"
#include "engine/store/store.h"
#include "strata/level.h"
#include "wal/live_log.h"

namespace strata::node {

struct ReadOnlyOptions {
  std::string data_dir = {};
  std::string wal_dir = {};                   // empty: member/wal
  std::optional<Level> level = std::nullopt;  // unset: the cluster's version
  Env* env = nullptr;
  Logger* logger = nullptr;
  // Only its clock is used. Shared, as a store may outlive what opened it.
  std::shared_ptr<const Loop> clock = nullptr;
  // `data_dir` is a database file without a log, such as a backup.
  bool is_file = false;
};

// A log entry as its writer has applied it, so that a reader need not know the
// leases. The entry has no data if a lease may be why it was refused.
struct AppliedEntry {
  raft::Entry entry = {};
  std::vector<std::string> revoked_keys = {};  // if it revokes a lease
};
// Returns the writer's entries with a request, in order, from `first` or
// earlier to the last one; nothing if it no longer has them all.
using AppliedEntries =
    std::function<std::optional<std::vector<AppliedEntry>>(LogIndex first)>;

// The state of a data directory at one moment, read without changing a file and
// without blocking a writer: one pinned state of the database, with the
// committed log entries after it applied in memory. Thread-safe.
// The writer cannot reuse that state's space while this object lives.
class ReadOnlyStore {
 public:
  // Returns `previous`, which may be null, if the directory has not changed
  // since that was opened. FailedPrecondition if the backend is not a btree, or
  // the writer does not know of readers. Retries for about half a second, as a
  // writer can cause transient errors.
  static StatusOr<std::shared_ptr<const ReadOnlyStore>> Open(
      const ReadOnlyOptions& options,
      std::shared_ptr<const ReadOnlyStore> previous = nullptr);
  // Like Open, for a single member whose log is known to have committed `last`.
  // The store has later entries only if the database has them. If `applied`
  // supplies the entries that the database lacks, the store has no leases, and
  // costs nothing for them; WriteSnapshot must not be called then.
  static StatusOr<std::shared_ptr<ReadOnlyStore>> OpenAt(
      const ReadOnlyOptions& options, LogIndex last,
      const AppliedEntries& applied = nullptr);
  ~ReadOnlyStore();

  // Applies the next entry with a request, unless the store has it. One thread
  // at a time, concurrently with reads; none after an error.
  Status Apply(const raft::Entry& entry,
               std::vector<std::string> revoked_keys = {});
  // Whether the writer has not committed to the database since.
  bool PinsNewestState() const;
  // The database's compact revision. Later compactions remove nothing here.
  Revision stored_compaction() const { return stored_compaction_; }

  // Results that point into the store must not outlive this object.
  const engine::Store& store() const { return *store_; }
  const engine::Deadlines* deadlines() const { return store_->deadlines(); }
  engine::Store* mutable_store() { return store_.get(); }
  // Call after each read, when its bytes have been copied. If this fails, the
  // result must be discarded.
  Status CheckIntact() const { return backend_->CheckNoForeignCommit(); }
  // Like Store::WriteSnapshot; it includes the entries from the log.
  Status WriteSnapshot(const engine::Backend::Sink& sink) const;

 private:
  struct Files;
  struct Machine;

  ReadOnlyStore();
  static StatusOr<std::shared_ptr<ReadOnlyStore>> OpenFiles(
      const ReadOnlyOptions& options, std::optional<LogIndex> last,
      const AppliedEntries& applied);
  static StatusOr<Files> ReadFiles(const ReadOnlyOptions& options,
                                   bool needs_index,
                                   std::optional<LogIndex> last);
  Status Load(const ReadOnlyOptions& options, Files files,
              const AppliedEntries& applied);
  Status Replay(const std::vector<raft::Entry>& log,
                std::vector<AppliedEntry> applied);
  StatusOr<bool> IsCurrent(const ReadOnlyOptions& options) const;

  std::unique_ptr<Loop> flusher_;          // runs nothing
  std::vector<std::string> revoked_keys_;  // of the entry being applied
  std::unique_ptr<engine::Store> store_;
  const engine::btree::PinnedBackend* backend_ = nullptr;  // owned by store_
  std::unique_ptr<Machine> machine_;
  Revision stored_compaction_;
  wal::LogEnd log_end_;
  Level level_ = engine::StoreOptions().level;
};

}  // namespace strata::node
