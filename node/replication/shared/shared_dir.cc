#include "node/replication/shared/shared_dir.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/random.h"
#include "engine/backends/btree_backend.h"
#include "engine/meta.h"
#include "node/directory/stored_cluster.h"
#include "node/replication/shared/envelope.h"
#include "node/replication/shared/fetch_snapshot.h"
#include "node/replication/shared/guarded_log.h"
#include "node/replication/shared/log_state.h"
#include "node/replication/shared/shared_context.h"
#include "node/state/cluster.h"
#include "raft/shell/incoming_snapshot.h"
#include "snapshot/db_snapshot.h"

namespace strata::node {
namespace {

constexpr uint64_t kMaxMarkerBytes = 4096;

// What tells two servers apart: the name and the client URLs, a line each.
std::string OwnerOf(const NodeOptions& options) {
  std::string owner = options.name + "\n";
  for (const std::string& url : options.advertise_client_urls) {
    owner += url + "\n";
  }
  return owner.substr(0, kMaxMarkerBytes - sizeof(uint64_t));
}

struct FirstEntry {
  Envelope header = {};
  std::string payload = {};
};

class SharedDirOpener {
 public:
  SharedDirOpener(const NodeOptions& options, const NodeDeps& world)
      : options_(options),
        world_(world),
        paths_(options),
        log_(world.replication) {}

  StatusOr<DataDir> Open(const std::function<Status()>& flush_standalone);

 private:
  void Watch(Loop* loop);
  Status Lock(bool seeds);
  Status OpenDatabase();
  StatusOr<TableRows> List(engine::Table table) const;
  StatusOr<LogState> LoadState() const;
  Status WriteFirstState(uint64_t writer, engine::Batch batch);
  StatusOr<std::optional<FirstEntry>> ReadFirst();
  StatusOr<FirstEntry> BeginLog(const Envelope& header,
                                const std::string& payload);
  Status Copy();
  Status Seed();
  Status StoreSeed(bool rewrite);
  Status RemoveOwnLog();
  Status RefuseToSeed() const;
  Status Describe();

  const NodeOptions& options_;
  const NodeDeps& world_;
  const DataPaths paths_;
  GuardedLog log_;
  DataDir dir_;
  std::unique_ptr<Loop> watchdog_;  // destroyed first
};

StatusOr<DataDir> SharedDirOpener::Open(
    const std::function<Status()>& flush_standalone) {
  watchdog_ = NewThreadedLoop("strata-open");
  Watch(watchdog_.get());
  const bool standalone = Wal::Exists(world_.env, paths_.wal);
  if (!world_.env->Exists(paths_.shared)) {
    // Nothing is changed unless the log responds.
    ASSIGN_OR_RETURN(const uint64_t last, log_.LastIndex());
    if (standalone && last > 0) return RefuseToSeed();
    // This also refuses a database that has lost its log.
    if (standalone || world_.env->Exists(paths_.database)) {
      RETURN_IF_ERROR(flush_standalone());
    }
  }
  RETURN_IF_ERROR(Lock(/*seeds=*/standalone));
  RETURN_IF_ERROR(world_.env->MakeDirs(paths_.snap));
  RETURN_IF_ERROR(RemoveFetched(world_.env, paths_.snap));
  // A copy that fails leaves no database, so the directory still counts as
  // empty.
  TableRows meta;
  if (standalone || world_.env->Exists(paths_.database)) {
    RETURN_IF_ERROR(OpenDatabase());
    ASSIGN_OR_RETURN(meta, List(engine::Table::kMeta));
  }
  if (standalone) {
    RETURN_IF_ERROR(Seed());
  } else if (meta.empty()) {
    RETURN_IF_ERROR(Copy());
  }
  RETURN_IF_ERROR(Describe());
  return std::move(dir_);
}

void SharedDirOpener::Watch(Loop* loop) {
  loop->After(options_.replication_timeout, [this, loop] {
    log_.StopIfStalled(TimeoutSetting(options_));
    Watch(loop);
  });
}

// The file marks the directory, and holds a random member id and the server
// that uses it. Another server may run on a copy, so it gets an id of its own,
// unless it has to finish a seed that was begun with the old one.
Status SharedDirOpener::Lock(bool seeds) {
  RETURN_IF_ERROR(world_.env->MakeDirs(paths_.member));
  ASSIGN_OR_RETURN(dir_.shared_lock,
                   world_.env->Open(paths_.shared, OpenMode::kCreate));
  File* const file = dir_.shared_lock.get();
  RETURN_IF_ERROR(file->Lock());
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  std::string stored(std::min(size, kMaxMarkerBytes), '\0');
  RETURN_IF_ERROR(file->ReadAt(0, stored.size(), stored.data()));
  std::string id(sizeof(uint64_t), '\0');
  std::string previous;
  if (stored.size() >= id.size()) {
    id = stored.substr(0, id.size());
    previous = stored.substr(id.size());
  }
  const std::string owner = options_.announce ? OwnerOf(options_) : previous;
  if (AllZero(id) || (!previous.empty() && previous != owner && !seeds)) {
    StoreBig64(id.data(), RandomId(world_));
  }
  if (const std::string content = id + owner; content != stored) {
    RETURN_IF_ERROR(file->WriteAt(0, content));
    RETURN_IF_ERROR(file->Resize(content.size()));
  }
  dir_.member = MemberId(LoadBig64(id.data()));
  RETURN_IF_ERROR(file->Sync());
  return world_.env->SyncDir(paths_.member);
}

Status SharedDirOpener::OpenDatabase() {
  ASSIGN_OR_RETURN(dir_.backend, OpenTables(options_, world_, paths_));
  return Status::Ok();
}

StatusOr<TableRows> SharedDirOpener::List(engine::Table table) const {
  ASSIGN_OR_RETURN(const auto view, dir_.backend->NewView());
  return ListTable(*view, table);
}

StatusOr<LogState> SharedDirOpener::LoadState() const {
  ASSIGN_OR_RETURN(const TableRows meta, List(engine::Table::kMeta));
  return LogState::Load(meta);
}

Status SharedDirOpener::WriteFirstState(uint64_t writer, engine::Batch batch) {
  ASSIGN_OR_RETURN(const TableRows meta, List(engine::Table::kMeta));
  LogState::Begin(writer).Save(meta, &batch);
  RETURN_IF_ERROR(dir_.backend->Write(batch));
  return dir_.backend->Sync();
}

// Nothing if the log is empty.
StatusOr<std::optional<FirstEntry>> SharedDirOpener::ReadFirst() {
  ASSIGN_OR_RETURN(const auto entries, log_.Read(0, 1, Duration::zero()));
  if (entries.empty()) return std::optional<FirstEntry>();
  std::string_view payload;
  ASSIGN_OR_RETURN(const Envelope header,
                   DecodeEnvelope(entries.front(), LogIndex(1), &payload));
  return std::optional(FirstEntry{header, std::string(payload)});
}

// Appends the entry if the log is empty. Returns the log's first entry, which
// may be that of an instance that did the same.
StatusOr<FirstEntry> SharedDirOpener::BeginLog(const Envelope& header,
                                               const std::string& payload) {
  ASSIGN_OR_RETURN(std::optional<FirstEntry> first, ReadFirst());
  if (first) return *first;
  const std::string bytes = EncodeEnvelope(header, payload);
  const std::string_view entry = bytes;
  RETURN_IF_ERROR(log_.Append({&entry, 1}));
  world_.logger->Info("the replication log was empty; beginning a new store");
  ASSIGN_OR_RETURN(first, ReadFirst());
  if (first) return *first;
  return DataLossError(
      Format("the plug-in did not return {} after appending it",
             SharedEntryName(LogIndex(1))));
}

Status SharedDirOpener::Copy() {
  const StatusOr<LogState> fetched =
      FetchDatabase(&log_, world_, paths_.snap, options_.compression);
  if (fetched.ok()) {
    dir_.backend.reset();
    RETURN_IF_ERROR(engine::ReplaceBtreeFile(
        world_.env, raft::IncomingDatabasePath(paths_.snap, fetched->index()),
        paths_.database));
    return OpenDatabase();
  }
  if (fetched.status().code() != Code::kNotFound) return fetched.status();
  const Level level = options_.level.value_or(Level::V3_5());
  ASSIGN_OR_RETURN(const FirstEntry first,
                   BeginLog({.kind = Envelope::Kind::kBegin,
                             .writer = RandomId(world_),
                             .sequence = 1},
                            level.ClusterVersion()));
  if (first.header.kind == Envelope::Kind::kSeed) {
    return UnavailableError(
        "an import or another instance has begun to seed the replication log, "
        "but has not stored its data yet; wait for it, or repeat it if it has "
        "failed");
  }
  if (first.header.kind != Envelope::Kind::kBegin) {
    return DataLossError(
        Format("{} does not begin a store; the log was emptied while an "
               "instance used it. Empty it again",
               SharedEntryName(LogIndex(1))));
  }
  RETURN_IF_ERROR(Level::OfClusterVersion(first.payload).status());
  if (dir_.backend == nullptr) RETURN_IF_ERROR(OpenDatabase());
  engine::Batch batch;
  batch.Put(engine::Table::kCluster, kClusterVersionKey, first.payload);
  return WriteFirstState(first.header.writer, std::move(batch));
}

Status SharedDirOpener::RefuseToSeed() const {
  return FailedPreconditionError(
      Format("{} holds a standalone store, and the replication log is not "
             "empty. Open an empty directory to use the log's data, or an "
             "empty log to copy this store into it",
             options_.data_dir));
}

// The member id is the writer, so that a later attempt recognizes the entry.
Status SharedDirOpener::Seed() {
  const uint64_t self = dir_.member.value();
  const StatusOr<LogState> state = LoadState();
  const bool rewritten = state.ok() && state->log_id() == self;
  // The seed removed the WAL before any later entry, so etcd has run here
  // since.
  if (rewritten && state->index() > LogIndex(1)) {
    return WrongLogError("it was changed without the log");
  }
  const StatusOr<FirstEntry> first = BeginLog(
      {.kind = Envelope::Kind::kSeed, .writer = self, .sequence = 1}, "");
  const bool trimmed = first.status().code() == Code::kOutOfRange;
  if (!first.ok() && !trimmed) return first.status();
  if (first.ok() && first->header.writer == self) {
    RETURN_IF_ERROR(StoreSeed(/*rewrite=*/!rewritten));
  } else if (!rewritten) {
    // Another instance was faster. The store stays as it was.
    RETURN_IF_ERROR(world_.env->Remove(paths_.shared));
    RETURN_IF_ERROR(world_.env->SyncDir(paths_.member));
    return RefuseToSeed();
  } else if (!trimmed) {
    return WrongLogError("it has begun to seed another log");
  }
  return RemoveOwnLog();
}

Status SharedDirOpener::StoreSeed(bool rewrite) {
  if (rewrite) {
    // The seed is stored after the rewrite. So if the log has a snapshot, etcd
    // has run on this directory since, and given it a log of its own again.
    bool has_snapshot = false;
    const auto fetched = log_.FetchSnapshot([&](std::string_view) {
      has_snapshot = true;
      return Status(Code::kCanceled, "the snapshot is not needed");
    });
    if (has_snapshot) return WrongLogError("it was changed without the log");
    if (fetched.status().code() != Code::kNotFound) {
      RETURN_IF_ERROR(fetched.status());
    }
    engine::Batch batch;
    for (const auto table :
         {engine::Table::kMembers, engine::Table::kMembersRemoved}) {
      ASSIGN_OR_RETURN(const TableRows rows, List(table));
      for (const auto& [key, value] : rows) batch.Erase(table, key);
    }
    batch.Erase(engine::Table::kMeta, engine::meta::kIndexFile);
    RETURN_IF_ERROR(WriteFirstState(dir_.member.value(), std::move(batch)));
  }
  ASSIGN_OR_RETURN(const auto view, dir_.backend->NewView());
  return log_.StoreSnapshot(1, [&](const Replication::Sink& sink) {
    return snapshot::StreamDbSnapshot(
        [&](const snapshot::ByteSink& database) {
          return dir_.backend->WriteSnapshot(*view, database);
        },
        sink);
  });
}

Status SharedDirOpener::RemoveOwnLog() {
  ASSIGN_OR_RETURN(const auto names, world_.env->List(paths_.snap));
  for (const std::string& name : names) {
    if (!name.ends_with(".snap")) continue;
    RETURN_IF_ERROR(world_.env->Remove(JoinPath(paths_.snap, name)));
  }
  RETURN_IF_ERROR(world_.env->RemoveAll(paths_.index));
  RETURN_IF_ERROR(world_.env->RemoveAll(paths_.wal));
  world_.logger->Info("copied the store into the replication log",
                      {{"data-dir", options_.data_dir}});
  return world_.env->SyncDir(paths_.member);
}

// The level decides what entries do, so all instances use that of the log.
Status SharedDirOpener::Describe() {
  ASSIGN_OR_RETURN(const LogState state, LoadState());
  ASSIGN_OR_RETURN(const std::string version,
                   StoredClusterVersion(
                       [this](engine::Table table) { return List(table); }));
  ASSIGN_OR_RETURN(dir_.level, Level::OfClusterVersion(version));
  if (options_.level.value_or(dir_.level) != dir_.level) {
    return FailedPreconditionError(
        Format("DbOptions::level is {}, but the replication log's store has "
               "level {}; leave the option unset",
               options_.level->ToString(), dir_.level.ToString()));
  }
  dir_.cluster = ClusterId(state.log_id());
  dir_.applied = dir_.last_index = state.index();
  dir_.snapshot_membership.cluster_version = version;
  dir_.wal = Wal::Discarding();
  dir_.alone = false;
  return Status::Ok();
}

}  // namespace

StatusOr<DataDir> OpenSharedDir(
    const NodeOptions& options, const NodeDeps& world,
    const std::function<Status()>& flush_standalone) {
  return SharedDirOpener(options, world).Open(flush_standalone);
}

uint64_t RandomId(const NodeDeps& world) {
  std::array<char, sizeof(uint64_t)> bytes = {};
  if (world.secrets != nullptr) {
    world.secrets(bytes);
  } else {
    Random::FillFromSystem(bytes);
  }
  return std::max<uint64_t>(1, LoadBig64(bytes.data()));
}

}  // namespace strata::node
