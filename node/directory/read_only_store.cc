#include "node/directory/read_only_store.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/host/threads.h"
#include "base/limits.h"
#include "engine/backends/backend_dir.h"
#include "engine/index/time_table.h"
#include "engine/store/deadlines.h"
#include "engine/store/index_files.h"
#include "engine/store/pinned_reader.h"
#include "node/auth/password.h"
#include "node/auth/simple_tokens.h"
#include "node/directory/check_log.h"
#include "node/directory/data_dir.h"
#include "node/directory/first_log.h"
#include "node/directory/missing_segment.h"
#include "node/directory/stored_cluster.h"
#include "node/state/applier.h"
#include "node/state/command.h"
#include "node/state/log_place.h"
#include "wal/reader.h"
#include "wal/synced_file.h"
#include "wal/unsynced_log.h"

namespace strata::node {
namespace {

// The pauses between the attempts to read the files.
constexpr std::array kPausesMs = {0, 0, 0, 1, 2, 4, 8, 16, 32, 64, 128, 256};
// For this many attempts, a missing index file is assumed to be in the middle
// of a replacement.
constexpr size_t kIndexAttempts = 3;

// Drops all work, so that a store neither flushes, compacts nor scrubs.
class InertLoop final : public Loop {
 public:
  explicit InertLoop(std::shared_ptr<const Loop> clock)
      : clock_(std::move(clock)) {}

  Time Now() const override { return clock_->Now(); }
  int64_t WallNow() const override { return clock_->WallNow(); }
  void Post(Function /*function*/) override {}
  TimerId After(Duration /*delay*/, Function /*function*/) override {
    return 0;
  }
  void Cancel(TimerId /*timer*/) override {}
  bool InLoop() const override { return false; }

 private:
  const std::shared_ptr<const Loop> clock_;
};

DataPaths PathsOf(const ReadOnlyOptions& options) {
  NodeOptions node;
  node.data_dir = options.data_dir;
  node.wal_dir = options.wal_dir;
  DataPaths paths(node);
  if (options.is_file) paths.database = options.data_dir;
  return paths;
}

// The copy of a plug-in's log has only a database.
bool HasOnlyDatabase(const ReadOnlyOptions& options, const DataPaths& paths) {
  return options.is_file || options.env->Exists(paths.shared);
}

// Whether the log records a term after the first. Stops at damage.
bool HasLaterTerm(Env* env, const std::string& directory) {
  const StatusOr<wal::LogFiles> files = wal::ListLog(env, directory);
  if (!files.ok() || files->names.empty()) return false;
  wal::WalReader reader(files->With(wal::NewestRun(files->names)));
  while (reader.Next()) {
    if (reader.record().type != wal::RecordType::kState) continue;
    const auto state = raft::DecodeHardState(reader.record().data);
    if (state.ok() && state->term > Term(1)) return true;
  }
  return false;
}

// The log is created before the database, so a store that is being created has
// none either. But such a store has no snapshot, and is still in its first
// term.
Status MissingDatabaseError(Env* env, const DataPaths& paths,
                            const std::vector<std::string>& snap_names) {
  const bool has_snapshot = std::ranges::any_of(
      snap_names, [](const auto& name) { return name.ends_with(".snap"); });
  const bool is_used = has_snapshot || HasLaterTerm(env, paths.wal);
  // The writer may have created the database while the log was read.
  if (!is_used || env->Exists(paths.database)) {
    return NotFoundError(Format("{} does not exist", paths.database));
  }
  return DataLossError(
      Format("{} is missing, but the store has been used", paths.database));
}

Status CheckLayout(const ReadOnlyOptions& options) {
  if (options.is_file) return Status::Ok();
  const DataPaths paths = PathsOf(options);
  // Unlike FindBackend, reports a directory that may not be read.
  const auto names = options.env->List(paths.snap);
  if (!names.ok()) {
    return names.status().WithContext(
        Format("{} is not a readable data directory", options.data_dir));
  }
  ASSIGN_OR_RETURN(const std::optional<BackendKind> kind,
                   engine::FindBackend(options.env, paths.snap));
  if (!kind) return MissingDatabaseError(options.env, paths, *names);
  if (*kind != BackendKind::kBtree) {
    return FailedPreconditionError(
        Format("{} uses the leveldb backend, which cannot be opened read-only; "
               "convert it with `stratautl db convert --to btree`",
               options.data_dir));
  }
  if (Wal::Exists(options.env, paths.wal) || HasOnlyDatabase(options, paths))
    return Status::Ok();
  if (options.env->Exists(JoinPath(paths.wal, wal::kSyncedFile))) {
    return DataLossError(Format("{} has lost all its segments", paths.wal))
        .WithReason(Reason::kLogSegmentMissing);
  }
  return NotFoundError(
      Format("{} has no log; if the member uses --wal-dir, pass that flag to "
             "stratautl, or create a symbolic link at this path",
             paths.wal));
}

// The members at the database's last entry.
struct Members {
  snapshot::Membership membership = {};
  raft::ConfState conf_state = {};
};

// The tables of a restored directory may still describe the backup's cluster,
// so a raft snapshot at the same entry takes precedence.
StatusOr<Members> MembersAt(Env* env, const DataPaths& paths,
                            const engine::View& view, LogIndex applied) {
  Members members;
  ASSIGN_OR_RETURN(members.membership, StoredMembership(view));
  std::vector<snapshot::DamagedSnapFile> damaged;
  const auto file = snapshot::LoadNewestSnapFile(
      env, paths.snap,
      [applied](Term, LogIndex index) { return index == applied; }, &damaged);
  if (file.ok() && *file) {
    ASSIGN_OR_RETURN(snapshot::Membership logged,
                     snapshot::DecodeV2Store((*file)->data));
    members.membership.members = std::move(logged.members);
    members.conf_state = (*file)->conf_state;
    return members;
  }
  ASSIGN_OR_RETURN(members.conf_state,
                   StoredConfState(view, members.membership));
  return members;
}

// What a power loss has left of a log that deferred its syncs. Returns `error`
// for any other log.
StatusOr<wal::LiveLog> ReadIfUnsynced(Env* env, const DataPaths& paths,
                                      LogIndex applied, const Status& error) {
  ASSIGN_OR_RETURN(std::optional<wal::UnsyncedLog> log,
                   wal::ReadUnsyncedLog(env, paths.wal, applied));
  if (!log.has_value()) return error;
  return wal::LiveLog{.metadata = std::move(log->metadata),
                      .commit = applied,
                      .entries = std::move(log->entries)};
}

// Removes the entries that may still be replaced, and returns the cluster
// version after the others. A sole member commits whatever it has logged, up to
// a membership change.
StatusOr<std::string> KeepCommitted(const Members& members, wal::LiveLog* log) {
  if (log->entries.empty()) return members.membership.cluster_version;
  ASSIGN_OR_RETURN(const LogOwner owner, DecodeLogOwner(log->metadata));
  Cluster cluster(members.membership, members.conf_state);
  Outline outline;
  size_t kept = 0;
  for (const raft::Entry& entry : log->entries) {
    if (entry.index > log->commit && (entry.type != raft::EntryType::kNormal ||
                                      !cluster.IsAlone(owner.member))) {
      break;
    }
    RETURN_IF_ERROR(DecodeOutline(entry, &outline));
    RETURN_IF_ERROR(CheckCommand(outline.command, entry.index));
    RETURN_IF_ERROR(cluster.Apply(outline.command, /*store=*/nullptr));
    ++kept;
  }
  log->entries.resize(kept);
  return cluster.membership().cluster_version;
}

}  // namespace

// Applies entries as a member does. Alarms and permissions decide whether a
// request takes effect, so they are followed too.
struct ReadOnlyStore::Machine {
  Machine(const Members& members, Level level, Loop* loop, engine::Store* store)
      : cluster(members.membership, members.conf_state),
        lessor(loop, /*revoke=*/nullptr, /*checkpoint=*/nullptr,
               limits::kMinLeaseTtlSeconds),
        tokens(level, Duration::zero(), loop, /*secrets=*/nullptr),
        auth(level, kMinBcryptCost, &tokens, Logger::Null()),
        applier({.store = store,
                 .cluster = &cluster,
                 .alarms = &alarms,
                 .lessor = &lessor,
                 .auth = &auth,
                 .counters = &counters},
                /*compacted=*/nullptr) {}  // an inert loop finishes none

  Cluster cluster;
  Alarms alarms;
  Lessor lessor;
  SimpleTokens tokens;
  AuthStore auth;
  NodeCounters counters;
  Applier applier;
  bool restored = false;
};

ReadOnlyStore::ReadOnlyStore() = default;
ReadOnlyStore::~ReadOnlyStore() = default;

Status ReadOnlyStore::Apply(const raft::Entry& entry,
                            std::vector<std::string> revoked_keys) {
  if (entry.index <= store_->applied()) return Status::Ok();
  if (!std::exchange(machine_->restored, true)) {
    RETURN_IF_ERROR(machine_->cluster.Restore(*store_));
    RETURN_IF_ERROR(machine_->alarms.Restore(*store_));
    RETURN_IF_ERROR(machine_->auth.Restore(*store_));
  }
  revoked_keys_ = std::move(revoked_keys);
  return machine_->applier.Replay(entry);
}

bool ReadOnlyStore::PinsNewestState() const {
  const StatusOr<bool> newest = backend_->IsNewestStateOf(backend_->file());
  return newest.ok() && *newest;
}

struct ReadOnlyStore::Files {
  std::unique_ptr<engine::btree::PinnedBackend> backend = nullptr;
  std::shared_ptr<engine::IndexFileOpener> index = nullptr;
  Members members = {};
  wal::LiveLog log = {};
};

// The database comes first: the log is never behind it.
StatusOr<ReadOnlyStore::Files> ReadOnlyStore::ReadFiles(
    const ReadOnlyOptions& options, bool needs_index,
    std::optional<LogIndex> last) {
  const DataPaths paths = PathsOf(options);
  Files files;
  ASSIGN_OR_RETURN(files.backend, engine::btree::PinnedBackend::Open(
                                      options.env, paths.database));
  ASSIGN_OR_RETURN(const auto view, files.backend->NewView());
  if (!options.is_file) {
    files.index = engine::Store::BeginOpen(*view, options.env, paths.index,
                                           /*helper=*/nullptr);
  }
  if (files.index != nullptr && needs_index)
    RETURN_IF_ERROR(files.index->status());
  ASSIGN_OR_RETURN(const LogIndex applied, StoredAppliedIndex(*view));
  ASSIGN_OR_RETURN(files.members,
                   MembersAt(options.env, paths, *view, applied));
  if (HasOnlyDatabase(options, paths)) return files;
  StatusOr<wal::LiveLog> log =
      wal::ReadLiveLog(options.env, paths.wal, applied, last);
  // etcd locks the log as Strata does, but the database only with flock.
  ASSIGN_OR_RETURN(const bool knows_readers, files.backend->file().HasWriter());
  if (!log.ok() && !knows_readers && !last.has_value()) {
    log = ReadIfUnsynced(options.env, paths, applied, log.status());
  }
  if (!log.ok()) return ExplainLateLog(log.status(), paths.database, applied);
  RETURN_IF_ERROR(CheckNotBeforeRestore(log->metadata, *view, paths.database));
  files.log = *std::move(log);
  if (files.log.end.has_writer && !knows_readers) {
    return FailedPreconditionError(
        Format("{} is in use by etcd, which does not allow readers; stop it, "
               "or read through its client port",
               options.data_dir));
  }
  return files;
}

Status ReadOnlyStore::Load(const ReadOnlyOptions& options, Files files,
                           const AppliedEntries& applied) {
  ASSIGN_OR_RETURN(const std::string version,
                   KeepCommitted(files.members, &files.log));
  engine::StoreOptions store;
  if (options.level) {
    store.level = *options.level;
  } else if (!version.empty() && version != kLeastVersion) {
    ASSIGN_OR_RETURN(store.level, Level::OfClusterVersion(version));
  }
  flusher_ = std::make_unique<InertLoop>(options.clock);
  store.flusher = flusher_.get();
  // One memtable takes all entries.
  store.batch_changes = store.batch_bytes = UINT64_MAX;
  store.index_opener = files.index.get();
  std::optional<std::vector<AppliedEntry>> known;
  if (applied != nullptr) {
    const std::vector<raft::Entry>& log = files.log.entries;
    known = log.empty() ? std::vector<AppliedEntry>() : applied(log[0].index);
  }
  if (known.has_value()) store.revoked_keys = &revoked_keys_;
  backend_ = files.backend.get();
  log_end_ = files.log.end;
  level_ = store.level;
  ASSIGN_OR_RETURN(store_, engine::Store::Open(std::move(files.backend), store,
                                               options.logger));
  stored_compaction_ = store_->compact_revision();
  machine_ = std::make_unique<Machine>(files.members, store.level,
                                       flusher_.get(), store_.get());
  return Replay(files.log.entries,
                std::move(known).value_or(std::vector<AppliedEntry>()));
}

Status ReadOnlyStore::Replay(const std::vector<raft::Entry>& log,
                             std::vector<AppliedEntry> applied) {
  auto known = applied.begin();
  for (const raft::Entry& entry : log) {
    // A sorted load has written to the database since that was opened. The
    // entries so far have all that was acknowledged before then.
    if (KnownRevisionIn(entry.data) > store_->revision() && !PinsNewestState())
      break;
    while (known != applied.end() && known->entry.index < entry.index) ++known;
    RETURN_IF_ERROR(known != applied.end() && known->entry.index == entry.index
                        ? Apply(known->entry, std::move(known->revoked_keys))
                        : Apply(entry));
  }
  return CheckIntact();
}

Status ReadOnlyStore::WriteSnapshot(const engine::Backend::Sink& sink) const {
  const auto state = store_->Pin()->keyspace()->CurrentState();
  std::vector<engine::Batch> batches;
  batches.reserve(state->frozen.size() + 1);
  const auto add = [&](const engine::Memtable& memtable) -> Status {
    engine::Batch* const batch = &batches.emplace_back();
    engine::Memtable::Cursor rows(&memtable, {}, memtable.end());
    for (bool more = true; more;) {
      ASSIGN_OR_RETURN(more, rows.AddSome(batch));
    }
    memtable.AddRecordsTo(level_, batch);
    return Status::Ok();
  };
  for (const auto& frozen : state->frozen) RETURN_IF_ERROR(add(*frozen));
  RETURN_IF_ERROR(add(*state->active));
  RETURN_IF_ERROR(
      engine::FlushTimes(*state->view, *state->active, &batches.back()));
  batches.push_back(store_->deadlines()->Unsealed());
  return backend_->WriteImageWith(batches, sink);
}

StatusOr<bool> ReadOnlyStore::IsCurrent(const ReadOnlyOptions& options) const {
  RETURN_IF_ERROR(CheckIntact());
  const DataPaths paths = PathsOf(options);
  // Opened again, because the file may have been replaced.
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   options.env->Open(paths.database, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const bool same_state, backend_->IsNewestStateOf(*file));
  if (!same_state || HasOnlyDatabase(options, paths)) return same_state;
  return wal::StillEndsAt(options.env, paths.wal, log_end_);
}

StatusOr<std::shared_ptr<const ReadOnlyStore>> ReadOnlyStore::Open(
    const ReadOnlyOptions& options,
    std::shared_ptr<const ReadOnlyStore> previous) {
  if (previous != nullptr) {
    const StatusOr<bool> current = previous->IsCurrent(options);
    if (current.ok() && *current) return previous;
  }
  ASSIGN_OR_RETURN(auto opened, OpenFiles(options, std::nullopt, nullptr));
  return opened;
}

StatusOr<std::shared_ptr<ReadOnlyStore>> ReadOnlyStore::OpenAt(
    const ReadOnlyOptions& options, LogIndex last,
    const AppliedEntries& applied) {
  return OpenFiles(options, last, applied);
}

StatusOr<std::shared_ptr<ReadOnlyStore>> ReadOnlyStore::OpenFiles(
    const ReadOnlyOptions& options, std::optional<LogIndex> last,
    const AppliedEntries& applied) {
  RETURN_IF_ERROR(CheckLayout(options));
  for (size_t attempt = 0;; ++attempt) {
    StatusOr<Files> files = ReadFiles(options, attempt < kIndexAttempts, last);
    if (!files.ok()) {
      if (options.is_file || attempt == kPausesMs.size()) return files.status();
      SleepFor(std::chrono::milliseconds(kPausesMs[attempt]));
      continue;
    }
    std::shared_ptr<ReadOnlyStore> opened(new ReadOnlyStore());
    RETURN_IF_ERROR(opened->Load(options, *std::move(files), applied));
    return opened;
  }
}

}  // namespace strata::node
