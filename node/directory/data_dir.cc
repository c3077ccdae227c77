#include "node/directory/data_dir.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "engine/backends/backend_dir.h"
#include "engine/backends/btree_backend.h"
#include "engine/meta.h"
#include "engine/store/store.h"
#include "node/common/layout.h"
#include "node/directory/check_log.h"
#include "node/directory/first_log.h"
#include "node/directory/identity.h"
#include "node/directory/missing_segment.h"
#include "node/directory/stored_cluster.h"
#include "raft/group/layout.h"
#include "raft/shell/incoming_snapshot.h"
#include "wal/unsynced_log.h"

namespace strata::node {
namespace {

WalOptions MakeWalOptions(const NodeOptions& options, const NodeDeps& world) {
  return {.segment_bytes = options.wal_segment_bytes,
          .background = world.background,
          .fsync = options.fsync};
}

Status OpenDatabase(const NodeOptions& options, const NodeDeps& world,
                    const DataPaths& paths, DataDir* dir) {
  ASSIGN_OR_RETURN(dir->backend, OpenTables(options, world, paths));
  ASSIGN_OR_RETURN(const auto view, dir->backend->NewView());
  // Treat an undecodable ConfState as missing: the log has it too.
  ASSIGN_OR_RETURN(const auto counted,
                   view->Get(engine::Table::kMeta, engine::meta::kConfState));
  const auto state = snapshot::DecodeConfStateJson(counted.value_or(""));
  dir->stored_conf_state = state.ok() ? std::optional(*state) : std::nullopt;
  ASSIGN_OR_RETURN(dir->applied, StoredAppliedIndex(*view));
  return Status::Ok();
}

// A snapshot is in the log but its database not in place: the process ended
// between the two.
Status InstallDatabase(const NodeOptions& options, const NodeDeps& world,
                       const DataPaths& paths, LogIndex index, DataDir* dir) {
  const std::string came = raft::IncomingDatabasePath(paths.snap, index);
  if (!world.env->Exists(came)) return Status::Ok();
  dir->backend.reset();
  RETURN_IF_ERROR(engine::ReplaceBtreeFile(world.env, came, paths.database));
  world.logger->Info("installed the database from a snapshot",
                     {{"index", index.value()}});
  return OpenDatabase(options, world, paths, dir);
}

// Makes sure that the database has the raft snapshot at `index`.
Status CatchUpDatabase(const NodeOptions& options, const NodeDeps& world,
                       const DataPaths& paths, LogIndex index, DataDir* dir) {
  if (dir->applied < index) {
    RETURN_IF_ERROR(InstallDatabase(options, world, paths, index, dir));
  }
  if (dir->applied >= index) return Status::Ok();
  return DataLossError(
      Format("{} is at log entry {}, but the raft snapshot is at {}: the "
             "database is outdated or was lost",
             paths.database, dir->applied, index));
}

// The log is to be read from this raft snapshot on.
Status StartAt(const snapshot::RaftSnapshot& snapshot, DataDir* dir) {
  ASSIGN_OR_RETURN(dir->snapshot_membership,
                   snapshot::DecodeV2Store(snapshot.data));
  dir->snapshot_conf_state = snapshot.conf_state;
  dir->snapshot_index = snapshot.index;
  dir->snapshot_term = snapshot.term;
  return Status::Ok();
}

// The newest raft snapshot that the log knows of and that is not damaged.
Status LoadSnapshot(const NodeOptions& options, const NodeDeps& world,
                    const DataPaths& paths, DataDir* dir,
                    std::vector<snapshot::DamagedSnapFile>* damaged) {
  if (!world.env->Exists(paths.snap)) return Status::Ok();
  using Records = StatusOr<std::vector<WalSnapshot>>;
  std::optional<Records> records;
  const auto known = [&](Term term, LogIndex index) {
    const auto has = [&](const Records& read) {
      return read.ok() && std::ranges::any_of(*read, [&](const auto& r) {
               return r.index == index && r.term == term;
             });
    };
    // Try the log's tail first: it names the newest file, and Wal::Open reads
    // it anyway.
    if (has(Wal::ReadSnapshots(world.env, paths.wal, index))) return true;
    if (!records) records = Wal::ReadSnapshots(world.env, paths.wal);
    return has(*records);
  };
  ASSIGN_OR_RETURN(
      const auto snapshot,
      snapshot::LoadNewestSnapFile(world.env, paths.snap, known, damaged));
  if (records) RETURN_IF_ERROR(records->status());
  if (!snapshot) return Status::Ok();
  RETURN_IF_ERROR(StartAt(*snapshot, dir));
  return CatchUpDatabase(options, world, paths, snapshot->index, dir);
}

Status WriteFirstLog(std::vector<snapshot::MemberRecord> members,
                     DataDir* dir) {
  FirstLog log = MakeFirstLog(std::move(members));
  dir->entries = std::move(log.entries);
  dir->hard_state = log.hard_state;
  dir->wal->Append(dir->entries, dir->hard_state);
  return dir->wal->Sync();
}

// A new cluster, as the flags describe it.
struct Flags {
  snapshot::MemberRecord self;
  std::vector<snapshot::MemberRecord> members;
  ClusterId cluster;
};

// Turns the log into that of a cluster with only this member.
Status Depart(Departure departure, const NodeDeps& world, DataDir* dir) {
  const size_t had = dir->entries.size();
  std::erase_if(dir->entries, [&](const raft::Entry& entry) {
    return entry.index > departure.last;
  });
  world.logger->Warn("forcing a new single-member cluster",
                     {{"member-id", HexId(dir->member.value())},
                      {"last-index", departure.last.value()},
                      {"entries-cut", had - dir->entries.size()},
                      {"changes-of-members", departure.entries.size()}});
  if (departure.entries.empty()) return Status::Ok();
  dir->hard_state.commit = departure.entries.back().index;
  dir->wal->Append(departure.entries, dir->hard_state);
  RETURN_IF_ERROR(dir->wal->Sync());
  std::ranges::move(departure.entries, std::back_inserter(dir->entries));
  return Status::Ok();
}

StatusOr<Flags> ReadFlags(const NodeOptions& options, const NodeDeps& world) {
  if (options.initial_cluster.empty()) {
    std::string cluster;
    for (const std::string& url : options.initial_advertise_peer_urls) {
      if (!cluster.empty()) cluster += ',';
      cluster += options.name + "=" + url;
    }
    NodeOptions with = options;
    with.initial_cluster = cluster;
    if (cluster.empty()) {
      return InvalidArgumentError("--initial-advertise-peer-urls is empty");
    }
    return ReadFlags(with, world);
  }
  Flags flags;
  ASSIGN_OR_RETURN(flags.members,
                   ParseInitialCluster(options.initial_cluster,
                                       options.initial_cluster_token));
  ASSIGN_OR_RETURN(flags.self,
                   FindLocalMember(flags.members, options.name,
                                   options.initial_advertise_peer_urls));
  if (flags.members.size() > 1 && world.transport == nullptr) {
    return UnimplementedError(
        Format("--initial-cluster names {} members, but no peer transport is "
               "configured",
               flags.members.size()));
  }
  std::vector<MemberId> ids;
  ids.reserve(flags.members.size());
  for (const snapshot::MemberRecord& member : flags.members)
    ids.push_back(member.id);
  flags.cluster = MakeClusterId(std::move(ids));
  return flags;
}

Status CreateLog(const NodeOptions& options, const NodeDeps& world,
                 const DataPaths& paths) {
  ASSIGN_OR_RETURN(const auto there,
                   engine::FindBackend(world.env, paths.snap));
  if (there.has_value()) {
    return DataLossError(Format("{} exists, but there is no log in {}",
                                engine::BackendPath(paths.snap, *there),
                                paths.wal));
  }
  std::string metadata;
  if (options.join) {
    metadata = EncodeLogOwner(
        {.member = options.join->self, .cluster = options.join->id});
  } else {
    ASSIGN_OR_RETURN(const Flags flags, ReadFlags(options, world));
    metadata =
        EncodeLogOwner({.member = flags.self.id, .cluster = flags.cluster});
  }
  RETURN_IF_ERROR(world.env->MakeDirs(paths.member));
  return Wal::Create(world.env, paths.wal, metadata,
                     MakeWalOptions(options, world), world.logger)
      .status();
}

// Nearly always the log knows of the newest `.snap` file, and the database has
// all of it. Checking the log first would read it twice. If the guess is wrong,
// nothing is changed and dir->wal stays null.
Status OpenAtNewestSnapshot(const NodeDeps& world, const DataPaths& paths,
                            const WalOptions& wal, DataDir* dir,
                            WalContent* content) {
  std::vector<snapshot::DamagedSnapFile> damaged;
  const auto newest = snapshot::LoadNewestSnapFile(
      world.env, paths.snap, [](Term, LogIndex) { return true; }, &damaged);
  if (!newest.ok() || !*newest || !damaged.empty()) return Status::Ok();
  const snapshot::RaftSnapshot& snapshot = **newest;
  if (dir->applied < snapshot.index) return Status::Ok();
  bool known = false;
  WalOptions trial = wal;
  trial.accept = [&](const WalContent& log) -> Status {
    known = log.hard_state.commit >= snapshot.index;
    if (!known) return NotFoundError("the snapshot is not committed");
    RETURN_IF_ERROR(StartAt(snapshot, dir));
    return wal.accept(log);
  };
  auto log = Wal::Open(world.env, paths.wal, {snapshot.index, snapshot.term},
                       dir->applied, trial, world.logger, content);
  if (!known) return Status::Ok();
  ASSIGN_OR_RETURN(dir->wal, std::move(log));
  return Status::Ok();
}

Status OpenAtKnownSnapshot(const NodeOptions& options, const NodeDeps& world,
                           const DataPaths& paths, const WalOptions& wal,
                           DataDir* dir, WalContent* content) {
  std::vector<snapshot::DamagedSnapFile> damaged;
  RETURN_IF_ERROR(LoadSnapshot(options, world, paths, dir, &damaged));
  auto log =
      Wal::Open(world.env, paths.wal, {dir->snapshot_index, dir->snapshot_term},
                dir->applied, wal, world.logger, content);
  if (!damaged.empty() &&
      (IsDamage(log.status()) || log.status().code() == Code::kNotFound)) {
    // Nothing was changed: the member can start once the file is repaired.
    return DataLossError(
        Format("{}; without it: {}. To rebuild the file from the database, "
               "move {} out of its directory and try again",
               damaged.front().error.message(), log.status().message(),
               damaged.front().path));
  }
  ASSIGN_OR_RETURN(dir->wal, std::move(log));
  return snapshot::SetAside(world.env, damaged, world.logger);
}

Status OpenAtSnapFile(const NodeOptions& options, const NodeDeps& world,
                      const DataPaths& paths, const WalOptions& wal,
                      DataDir* dir, WalContent* content) {
  // Forget the start of an earlier attempt.
  dir->snapshot_membership = {};
  dir->snapshot_conf_state = {};
  dir->snapshot_index = LogIndex();
  dir->snapshot_term = Term();
  RETURN_IF_ERROR(OpenAtNewestSnapshot(world, paths, wal, dir, content));
  if (dir->wal != nullptr) return Status::Ok();
  return OpenAtKnownSnapshot(options, world, paths, wal, dir, content);
}

// Returns the log's newest snapshot record if no `.snap` file has the members
// for it: etcd 3.8 writes no such files, and sends snapshots without members. A
// file that is damaged is not missing.
std::optional<WalSnapshot> RecordWithoutFile(Env* env, const DataPaths& paths) {
  const auto records = Wal::ReadSnapshots(env, paths.wal);
  if (!records.ok() || records->empty()) return std::nullopt;
  WalSnapshot newest = std::ranges::max(*records, {}, &WalSnapshot::index);
  if (newest.index == LogIndex()) return std::nullopt;
  std::vector<snapshot::DamagedSnapFile> damaged;
  const auto file = snapshot::LoadNewestSnapFile(
      env, paths.snap,
      [&](Term term, LogIndex index) {
        return term == newest.term && index == newest.index;
      },
      &damaged);
  if (!file.ok() || !damaged.empty()) return std::nullopt;
  if (file->has_value() && !(*file)->data.empty()) return std::nullopt;
  return newest;
}

// Makes a raft snapshot from the database's tables. They are as of the last
// applied entry, so the snapshot is too. `log` begins after `record`.
StatusOr<snapshot::RaftSnapshot> SnapshotOfTables(const WalSnapshot& record,
                                                  const WalContent& log,
                                                  const DataDir& dir) {
  snapshot::RaftSnapshot snapshot{.index = dir.applied, .term = record.term};
  // Prefer the record: etcdutl's restore leaves the configuration of the old
  // cluster in the database.
  std::optional<raft::ConfState> counted = record.conf_state;
  for (const raft::Entry& entry : log.entries) {
    if (entry.index > dir.applied) break;
    snapshot.term = entry.term;
    if (entry.type != raft::EntryType::kNormal) counted.reset();
  }
  if (!counted) counted = dir.stored_conf_state;
  if (!counted) return DataLossError("the database has no raft configuration");
  ASSIGN_OR_RETURN(const auto view, dir.backend->NewView());
  ASSIGN_OR_RETURN(snapshot::Membership membership, StoredMembership(*view));
  RETURN_IF_ERROR(CheckMembersMatch(membership, *counted));
  // A restored log has only the entries that add the members, all of term 1.
  // The version in the database is then the backup's, which CheckLog handles.
  if (snapshot.term == Term(1)) membership.cluster_version.clear();
  snapshot.conf_state = *std::move(counted);
  snapshot.data = snapshot::EncodeV2Store(membership, snapshot.index);
  return snapshot;
}

// Writes the `.snap` file and the log's record that the next start, and etcd up
// to 3.6, start from.
Status SaveStart(const snapshot::RaftSnapshot& snapshot, const NodeDeps& world,
                 const DataPaths& paths, DataDir* dir, WalContent* content) {
  std::erase_if(content->entries, [&](const raft::Entry& entry) {
    return entry.index <= snapshot.index;
  });
  RETURN_IF_ERROR(snapshot::WriteSnapFile(world.env, paths.snap, snapshot));
  raft::HardState& state = content->hard_state;
  state.commit = std::max(state.commit, snapshot.index);
  dir->wal->AppendHardState(state);
  WalSnapshot record{.index = snapshot.index, .term = snapshot.term};
  if (dir->level.StoresConfState()) record.conf_state = snapshot.conf_state;
  dir->wal->AppendSnapshot(record);
  world.logger->Info(
      "the newest raft snapshot has no .snap file; wrote one from the members "
      "in the database",
      {{"index", snapshot.index.value()}});
  return dir->wal->Sync();
}

Status OpenAtTables(const NodeOptions& options, const NodeDeps& world,
                    const WalSnapshot& record, const WalOptions& wal,
                    DataDir* dir, WalContent* content) {
  const DataPaths paths(options);
  RETURN_IF_ERROR(CatchUpDatabase(options, world, paths, record.index, dir));
  snapshot::RaftSnapshot snapshot;
  WalOptions from_tables = wal;
  from_tables.accept = [&](const WalContent& log) -> Status {
    StatusOr<snapshot::RaftSnapshot> made = SnapshotOfTables(record, log, *dir);
    if (!made.ok()) {
      return made.status().WithContext(
          Format("{} has no .snap file for entry {}, and the database cannot "
                 "replace it",
                 paths.snap, record.index));
    }
    snapshot = *std::move(made);
    RETURN_IF_ERROR(StartAt(snapshot, dir));
    return wal.accept(log);
  };
  ASSIGN_OR_RETURN(dir->wal,
                   Wal::Open(world.env, paths.wal, record, dir->applied,
                             from_tables, world.logger, content));
  return SaveStart(snapshot, world, paths, dir, content);
}

// Starts at the log's newest snapshot: from its file, or else from the tables.
// An older file, or the first entry, is the last resort. The log of a restored
// directory does not rebuild its keys, so it must not be sent from the start.
Status OpenWal(const NodeOptions& options, const NodeDeps& world,
               const DataPaths& paths, const WalOptions& wal, DataDir* dir,
               WalContent* content) {
  bool outdated = false;
  WalOptions newest_only = wal;
  newest_only.accept = [&](const WalContent& log) -> Status {
    outdated = std::ranges::any_of(log.snapshots, [&](const auto& record) {
      return record.index > dir->snapshot_index &&
             record.index <= log.hard_state.commit;
    });
    if (outdated) return NotFoundError("the log has a newer raft snapshot");
    return wal.accept(log);
  };
  Status opened =
      OpenAtSnapFile(options, world, paths, newest_only, dir, content);
  if (dir->wal != nullptr) return opened;
  if (const auto record = RecordWithoutFile(world.env, paths)) {
    opened = OpenAtTables(options, world, *record, wal, dir, content);
  }
  if (dir->wal != nullptr || !outdated) return opened;
  return OpenAtSnapFile(options, world, paths, wal, dir, content);
}

Status OpenLog(const NodeOptions& options, const NodeDeps& world,
               const DataPaths& paths, bool just_created, DataDir* dir) {
  WalOptions wal = MakeWalOptions(options, world);
  wal.just_created = just_created;
  wal.filter = StartFilter(options);
  std::optional<Departure> departure;
  wal.accept = [&](const WalContent& log) {
    return CheckLog(options, world, log, dir, &departure);
  };
  WalContent content;
  const Status opened = OpenWal(options, world, paths, wal, dir, &content);
  RETURN_IF_ERROR(ExplainMissingStart(opened, world.env, paths.wal));
  dir->hard_state = content.hard_state;
  dir->had_torn_end = content.ends_at_cut;
  dir->entries = std::move(content.entries);
  if (departure) {
    RETURN_IF_ERROR(Depart(std::move(*departure), world, dir));
  }
  const bool empty = dir->entries.empty() && dir->snapshot_index == LogIndex();
  if (empty && options.join) {
    dir->alone = false;
  } else if (empty) {
    ASSIGN_OR_RETURN(Flags flags, ReadFlags(options, world));
    if (flags.self.id != dir->member) {
      return FailedPreconditionError(Format(
          "{} was created for member {}, but the flags describe {}", paths.wal,
          HexId(dir->member.value()), HexId(flags.self.id.value())));
    }
    dir->alone = flags.members.size() == 1;
    RETURN_IF_ERROR(WriteFirstLog(std::move(flags.members), dir));
  }
  dir->last_index =
      dir->entries.empty() ? dir->snapshot_index : dir->entries.back().index;
  dir->last_term =
      dir->entries.empty() ? dir->snapshot_term : dir->entries.back().term;
  return Status::Ok();
}

// Lets the log begin at the database's last entry, if its writer has crashed
// while it deferred its syncs (wal/unsynced_log.h).
Status RebuildUnsyncedLog(const NodeDeps& world, const DataPaths& paths,
                          const DataDir& dir) {
  ASSIGN_OR_RETURN(const std::optional<wal::UnsyncedLog> log,
                   wal::ReadUnsyncedLog(world.env, paths.wal, dir.applied));
  if (!log.has_value()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto view, dir.backend->NewView());
  ASSIGN_OR_RETURN(const uint64_t term, MetaNumber(*view, engine::meta::kTerm));
  std::vector<snapshot::DamagedSnapFile> damaged;
  ASSIGN_OR_RETURN(const auto later, snapshot::LoadNewestSnapFile(
                                         world.env, paths.snap,
                                         [&](Term of, LogIndex index) {
                                           return of > log->state.term ||
                                                  index > dir.applied;
                                         },
                                         &damaged));
  // The marker is outdated, or the database is. The usual checks tell which.
  if (Term(term) > log->state.term || later.has_value()) return Status::Ok();
  ASSIGN_OR_RETURN(const snapshot::Membership members, StoredMembership(*view));
  snapshot::RaftSnapshot start{.index = dir.applied, .term = log->state.term};
  start.conf_state.voters = {log->state.vote};
  RETURN_IF_ERROR(CheckMembersMatch(members, start.conf_state));
  start.data = snapshot::EncodeV2Store(members, start.index);
  // Only a commit shows that the database's state is not just in the cache.
  engine::Batch same;
  same.Put(engine::Table::kMeta, engine::meta::kConsistentIndex,
           engine::meta::EncodeNumber(dir.applied.value()));
  RETURN_IF_ERROR(dir.backend->Write(same));
  RETURN_IF_ERROR(dir.backend->Sync());
  RETURN_IF_ERROR(snapshot::WriteSnapFile(world.env, paths.snap, start));
  RETURN_IF_ERROR(wal::ReplaceUnsyncedLog(world.env, paths.wal, *log,
                                          start.index, start.conf_state));
  world.logger->Info("the log was not synced when its writer ended; rebuilt it",
                     {{"database-index", dir.applied.value()},
                      {"later-entries", log->entries.size()}});
  return Status::Ok();
}

// A full disk must not keep a store closed, so the log may also stay as it is.
// That is enough after a crash of the process.
Status OpenUnsyncedLog(const NodeOptions& options, const NodeDeps& world,
                       const DataPaths& paths, DataDir* dir) {
  Status rebuilt = ExplainLateLog(RebuildUnsyncedLog(world, paths, *dir),
                                  paths.database, dir->applied);
  if (rebuilt.code() != Code::kResourceExhausted) RETURN_IF_ERROR(rebuilt);
  RETURN_IF_ERROR(wal::SyncSegments(world.env, paths.wal));
  Status opened = OpenLog(options, world, paths, /*just_created=*/false, dir);
  if (!opened.ok()) return rebuilt.ok() ? opened : rebuilt;
  return wal::RemoveUnsyncedMarker(world.env, paths.wal);
}

Status CheckNotMemberFolder(Env* env, const NodeOptions& options) {
  const std::string snap = JoinPath(options.data_dir, layout::kSnap);
  if (env->Exists(DataPaths(options).snap) ||
      !(env->Exists(engine::BackendPath(snap, BackendKind::kBtree)) ||
        env->Exists(engine::BackendPath(snap, BackendKind::kLevelDb)))) {
    return Status::Ok();
  }
  return FailedPreconditionError(Format(
      "{} is the folder `member` of a data directory, and an empty store would "
      "be created inside it; use the directory that contains `member`",
      options.data_dir));
}

}  // namespace

StatusOr<std::unique_ptr<engine::Backend>> OpenTables(
    const NodeOptions& options, const NodeDeps& world, const DataPaths& paths) {
  engine::BackendOptions backend{.kind = options.backend,
                                 .btree = options.btree,
                                 .leveldb = options.leveldb,
                                 .compression = options.compression};
  backend.btree.fsync = backend.leveldb.fsync = options.fsync;
  backend.leveldb.compactor = world.compactor;
  return engine::OpenBackend(world.env, paths.snap, backend, world.logger);
}

DataPaths::DataPaths(const NodeOptions& options)
    : member(JoinPath(options.data_dir, layout::kMember)),
      wal(options.wal_dir.empty() ? JoinPath(member, layout::kWal)
                                  : options.wal_dir),
      snap(JoinPath(member, layout::kSnap)),
      database(engine::BackendPath(snap, options.backend == BackendKind::kMem
                                             ? BackendKind::kBtree
                                             : options.backend)),
      index(JoinPath(member, layout::kIndex)),
      shared(JoinPath(member, layout::kSharedLog)) {}

std::string StandbyPath(const NodeOptions& options) {
  return JoinPath(options.data_dir, layout::kStandby);
}

Status CheckNotGroup(Env* env, const std::string& directory) {
  if (!env->Exists(JoinPath(directory, raft::layout::kIdentity)))
    return Status::Ok();
  return FailedPreconditionError(
      Format("{} is the directory of a Raft group (strata/raft.h), and has no "
             "key-value store; choose another directory",
             directory));
}

Status CheckDirectoryKind(Env* env, const NodeOptions& options) {
  RETURN_IF_ERROR(CheckNotGroup(env, options.data_dir));
  RETURN_IF_ERROR(CheckNotMemberFolder(env, options));
  if (!env->Exists(layout::InMember(StandbyPath(options), layout::kSnap)) ||
      env->Exists(DataPaths(options).snap)) {
    return Status::Ok();
  }
  return FailedPreconditionError(
      Format("{} is the data directory of a standby. To use its data, start "
             "stratad with --standby-of, and run `stratactl standby promote`; "
             "to discard it, empty the directory",
             options.data_dir));
}

StatusOr<DataDir> OpenDataDir(const NodeOptions& options,
                              const NodeDeps& world) {
  RETURN_IF_ERROR(CheckDirectoryKind(world.env, options));
  const DataPaths paths(options);
  if (world.env->Exists(paths.shared)) {
    return FailedPreconditionError(Format(
        "{} is a copy of a replication log, and would diverge from it. Open it "
        "with DbOptions::replication or DbOptions::read_only, or start stratad "
        "with --replication-url. To leave the log, save a snapshot of an "
        "instance (Db::Snapshot, `stratactl snapshot save`), and restore that "
        "file with `stratautl snapshot restore`",
        options.data_dir));
  }
  const bool is_new = !Wal::Exists(world.env, paths.wal);
  if (is_new) RETURN_IF_ERROR(CreateLog(options, world, paths));
  DataDir dir;
  // A missing database is created last, after all checks have passed.
  ASSIGN_OR_RETURN(const auto there,
                   engine::FindBackend(world.env, paths.snap));
  if (there.has_value()) {
    RETURN_IF_ERROR(OpenDatabase(options, world, paths, &dir));
  }
  const bool unsynced =
      there.has_value() && !options.btree.read_only &&
      world.env->Exists(JoinPath(paths.wal, wal::kUnsyncedMarker));
  RETURN_IF_ERROR(unsynced ? OpenUnsyncedLog(options, world, paths, &dir)
                           : OpenLog(options, world, paths, is_new, &dir));
  if (!options.keep_log) dir.wal = Wal::Discarding();
  if (dir.backend == nullptr) {
    ASSIGN_OR_RETURN(dir.backend, OpenTables(options, world, paths));
  }
  RETURN_IF_ERROR(raft::RemoveIncoming(world.env, paths.snap, LogIndex(0)));
  return dir;
}

}  // namespace strata::node
