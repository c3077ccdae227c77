#include "node/directory/restore.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <system_error>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/long_step.h"
#include "base/text.h"
#include "engine/backends/btree_backend.h"
#include "engine/btree/zstd/image_writer.h"
#include "engine/history/read/skips.h"
#include "engine/history/table.h"
#include "engine/index/time_table.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "engine/store/restore.h"
#include "engine/store/shared_task.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"
#include "node/directory/first_log.h"
#include "node/directory/identity.h"
#include "node/proto/rpc.pb.h"
#include "snapshot/db_snapshot.h"
#include "snapshot/snap_file.h"
#include "wal/wal.h"

namespace strata::node {
namespace {

// A file of whole sectors and 32 bytes more ends in its SHA-256.
constexpr uint64_t kSectorBytes = 512;
constexpr uint64_t kPieceBytes = 1 << 20;
constexpr int64_t kRevisionMargin = 1'000'000'000;
// A smaller snapshot, as in a simulation, is restored without a second thread.
constexpr uint64_t kReadAheadFromBytes = 16 << 20;

// The new cluster, and this member's place in it.
struct NewMember {
  snapshot::MemberRecord self = {};
  std::vector<snapshot::MemberRecord> members = {};
  ClusterId cluster = {};
  Revision restored_at = {};  // as in LogOwner
};

bool JumpsByDefault(const RestoreOptions& options) {
  return !options.keep_revision && options.bump_revision == 0 &&
         options.new_revision == Revision();
}

StatusOr<NewMember> Describe(const RestoreOptions& options) {
  if ((options.bump_revision > 0) != options.mark_compacted) {
    return InvalidArgumentError(
        "--mark-compacted required if --revision-bump > 0");
  }
  NewMember made;
  ASSIGN_OR_RETURN(made.members,
                   ParseInitialCluster(options.initial_cluster,
                                       options.initial_cluster_token));
  ASSIGN_OR_RETURN(made.self,
                   FindLocalMember(made.members, options.name,
                                   options.initial_advertise_peer_urls));
  made.cluster = RestoredClusterId(made.members, options.cluster_salt);
  return made;
}

std::string ByteList(const std::string& bytes) {
  std::string list;
  for (const char byte : bytes) {
    list += (list.empty() ? "[" : " ") +
            std::to_string(static_cast<unsigned char>(byte));
  }
  return list + "]";
}

std::string DataDirOf(const RestoreOptions& options) {
  return options.data_dir.empty() ? options.name + ".etcd" : options.data_dir;
}

Status CheckIsNew(Env* env, const RestoreOptions& options,
                  const std::string& data_dir) {
  if (options.in_place) return Status::Ok();
  if (env->Exists(data_dir)) {
    const auto names = env->List(data_dir);
    const auto is_data = [](const auto& name) {
      return name != layout::kLostAndFound && name != layout::kRestoring;
    };
    if (!names.ok() || std::ranges::any_of(*names, is_data)) {
      return FailedPreconditionError(
                 Format("data-dir {} not empty or could not be read",
                        Quoted(data_dir)))
          .WithReason(Reason::kDirectoryNotEmpty);
    }
  }
  if (!options.wal_dir.empty() && env->Exists(options.wal_dir)) {
    return FailedPreconditionError(
        Format("wal-dir {} exists", Quoted(options.wal_dir)));
  }
  return Status::Ok();
}

// Null if no thread is needed, or none can be started.
std::unique_ptr<Loop> NewReadAheadLoop(uint64_t bytes) try {
  return bytes < kReadAheadFromBytes ? nullptr : NewThreadedLoop("restore");
} catch (const std::system_error&) {
  return nullptr;
}

// Passes the first `bytes` of `from` to `writer`, and returns their SHA-256.
// Reading and hashing of the next piece overlap with the work of `writer`.
StatusOr<std::string> CopyAndHash(const File& from, uint64_t bytes,
                                  engine::btree::ImageWriter* writer,
                                  Logger* logger) {
  const std::unique_ptr<Loop> helper = NewReadAheadLoop(bytes);
  LongStep step(logger, "restoring a snapshot", LongStep::Unit::kBytes, bytes);
  snapshot::Sha256 checksum;
  std::string piece, next;
  for (uint64_t at = 0; at < bytes; at += piece.size()) {
    next.resize(std::min(kPieceBytes, bytes - at));
    const engine::SharedTask reading(helper.get(), [&]() -> Status {
      RETURN_IF_ERROR(from.ReadAt(at, next.size(), next.data()));
      checksum.Update(next);
      return Status::Ok();
    });
    RETURN_IF_ERROR(writer->Write(piece));
    RETURN_IF_ERROR(reading.Finish());
    piece.swap(next);
    step.Add(piece.size());
  }
  RETURN_IF_ERROR(writer->Write(piece));
  return checksum.Finish();
}

// Copies the snapshot's database without the trailing checksum, which is
// verified during the copy.
Status CopyDatabase(Env* env, const RestoreOptions& options,
                    const std::string& to, Logger* logger) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> from,
                   env->Open(options.snapshot, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const uint64_t size, from->Size());
  const bool has_hash = size % kSectorBytes == snapshot::kSha256Bytes;
  if (!has_hash && !options.skip_hash_check) {
    return InvalidArgumentError(
               "snapshot missing hash but --skip-hash-check=false")
        .WithHint(
            "if the backup is cut short, `stratautl db repair --data-dir FILE "
            "--to DIR` saves what is intact");
  }
  const uint64_t bytes = has_hash ? size - snapshot::kSha256Bytes : size;
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   env->Open(to, OpenMode::kCreateNew));
  const auto write = std::bind_front(snapshot::WriteThrough, file.get());
  const auto writer =
      engine::btree::ImageWriter::New({.compression = options.compression,
                                       .write = write,
                                       .env = env,
                                       .scratch_path = to + ".part",
                                       .name = options.snapshot});
  ASSIGN_OR_RETURN(const std::string found,
                   CopyAndHash(*from, bytes, writer.get(), logger));
  if (has_hash && !options.skip_hash_check) {
    std::string expected(snapshot::kSha256Bytes, '\0');
    RETURN_IF_ERROR(
        from->ReadAt(bytes, snapshot::kSha256Bytes, expected.data()));
    if (found != expected) {
      return DataLossError(Format("expected sha256 {}, got {}",
                                  ByteList(expected), ByteList(found)));
    }
  }
  RETURN_IF_ERROR(writer->Finish());
  return file->Sync();
}

Status EraseAll(const engine::View& view, engine::Table table,
                engine::Batch* batch) {
  const auto rows = view.NewIterator(table);
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    batch->Erase(table, rows->key());
  }
  return rows->status();
}

Status MoveDatabase(Env* env, const std::string& from, const std::string& to) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   env->Open(from, OpenMode::kReadWrite));
  RETURN_IF_ERROR(file->Sync());
  return env->Rename(from, to);
}

Status CheckPages(engine::Backend* backend, const std::string& path) {
  Status first;
  RETURN_IF_ERROR(backend->Check([&](const std::string& fault) {
    if (first.ok()) first = DataLossError(Format("{}: {}", path, fault));
  }));
  return first;
}

// Rewrites the database for the new cluster, and sets made->restored_at.
// Returns the database's newest revision.
StatusOr<Revision> Rewrite(Env* env, const RestoreOptions& options,
                           const std::string& path, NewMember* made,
                           const FirstLog& log, Logger* logger,
                           std::vector<std::string>* alarms) {
  BtreeOptions btree;
  btree.initial_mmap_bytes = 0;
  ASSIGN_OR_RETURN(
      const auto backend,
      engine::OpenBtreeBackend(env, path, btree, logger, options.compression));
  RETURN_IF_ERROR(CheckPages(backend.get(), path));
  engine::Batch batch;
  Revision newest, compacted;
  {
    ASSIGN_OR_RETURN(const auto view, backend->NewView());
    ASSIGN_OR_RETURN(newest, NewestRevision(*view));
    ASSIGN_OR_RETURN(compacted, engine::ReadCompaction(
                                    *view, engine::meta::kScheduledCompact));
    ASSIGN_OR_RETURN(*alarms, ClearAlarms(*view, &batch));
    RETURN_IF_ERROR(EraseAll(*view, engine::Table::kMembers, &batch));
    RETURN_IF_ERROR(EraseAll(*view, engine::Table::kMembersRemoved, &batch));
  }
  if (options.bump_revision >=
      static_cast<uint64_t>(INT64_MAX - newest.value())) {
    return InvalidArgumentError(
        "--bump-revision is too large: a revision must be below 2^63");
  }
  if (options.bump_revision > 0) {
    newest =
        Revision(newest.value() + static_cast<int64_t>(options.bump_revision));
    RETURN_IF_ERROR(BumpRevision(backend.get(), newest, &batch));
  }
  if (options.new_revision != Revision()) {
    if (options.new_revision <= newest) {
      return InvalidArgumentError(
          Format("the new revision must be above {}", newest));
    }
    newest = options.new_revision;
    RETURN_IF_ERROR(BumpRevision(backend.get(), newest, &batch));
  }
  if (JumpsByDefault(options)) {
    newest = RevisionBeyond(std::max(newest, compacted));
    RETURN_IF_ERROR(BumpRevision(backend.get(), newest, &batch));
  }
  for (const snapshot::MemberRecord& member : made->members) {
    batch.Put(engine::Table::kMembers, HexId(member.id.value()),
              snapshot::EncodeMemberJson(member));
  }
  batch.Put(engine::Table::kMeta, engine::meta::kConsistentIndex,
            engine::meta::EncodeNumber(log.hard_state.commit.value()));
  batch.Put(engine::Table::kMeta, engine::meta::kTerm,
            engine::meta::EncodeNumber(log.hard_state.term.value()));
  // The new log supersedes the stored voters.
  batch.Erase(engine::Table::kMeta, engine::meta::kConfState);
  RETURN_IF_ERROR(backend->Write(batch));
  RETURN_IF_ERROR(backend->Sync());
  // The restore of an archive has jumped before it comes here.
  ASSIGN_OR_RETURN(const auto view, backend->NewView());
  ASSIGN_OR_RETURN(const Revision skipped_to, engine::LastSkippedTo(*view));
  if (skipped_to == newest) made->restored_at = newest;
  return newest;
}

Status WriteLog(Env* env, const DataPaths& paths, const NewMember& made,
                const FirstLog& log, uint64_t segment_bytes, Logger* logger) {
  const raft::Entry& last = log.entries.back();
  snapshot::RaftSnapshot snapshot{.index = last.index, .term = last.term};
  snapshot::Membership membership;
  for (const snapshot::MemberRecord& member : made.members) {
    membership.members[member.id] = member;
  }
  for (const auto& [id, member] : membership.members) {
    snapshot.conf_state.voters.push_back(id);
  }
  snapshot.data = snapshot::EncodeV2Store(membership, last.index);
  RETURN_IF_ERROR(snapshot::WriteSnapFile(env, paths.snap, snapshot));
  const std::string owner = EncodeLogOwner({.member = made.self.id,
                                            .cluster = made.cluster,
                                            .restored_at = made.restored_at});
  ASSIGN_OR_RETURN(const auto wal,
                   Wal::Create(env, paths.wal, owner,
                               {.segment_bytes = segment_bytes}, logger));
  raft::HardState state = log.hard_state;
  state.vote = snapshot.conf_state.voters.front();  // as etcdutl's
  wal->Append(log.entries, state);
  wal->AppendSnapshot({.index = last.index,
                       .term = last.term,
                       .conf_state = snapshot.conf_state});
  return wal->Sync();
}

// Adds the changes that keep all present history readable for Strata's own
// calls after a compaction of everything. As after a purge, the store saves
// that history before it erases any, and holds it until users compact.
Status HoldHistory(const engine::View& view, Revision compacted,
                   engine::Batch* batch) {
  namespace keep = engine::keep;
  ASSIGN_OR_RETURN(const std::optional<keep::Plan> plan, keep::ReadPlan(view));
  keep::Policy policy = plan ? plan->policy : keep::Policy();
  if (policy.holds()) return Status::Ok();
  policy.purged = std::max(policy.Purged(compacted), Revision());
  policy.held = {.revision = policy.Base(compacted)};
  ASSIGN_OR_RETURN(const Revision sealed, engine::SealedRevision(view));
  if (policy.held.revision == Revision(1)) {
    policy.held.micros = 0;
  } else if (policy.held.revision <= sealed) {
    engine::TimeBlock times;
    RETURN_IF_ERROR(engine::ReadTimeBlock(view, policy.held.revision, &times));
    if (const engine::Stamp& stamp = times[policy.held.revision]; stamp.known())
      policy.held.micros = stamp.micros;
  }
  batch->Put(engine::Table::kKept, {&keep::kPolicyRow, 1},
             keep::EncodeRow(policy));
  return Status::Ok();
}

// Takes a raft snapshot at the last entry that the database has applied.
Status SnapshotAtApplied(Env* env, const DataPaths& paths,
                         const snapshot::Membership& membership, DataDir* dir) {
  if (dir->applied == dir->snapshot_index) return Status::Ok();
  const auto entry =
      std::ranges::find(dir->entries, dir->applied, &raft::Entry::index);
  if (entry == dir->entries.end()) {
    return FailedPreconditionError(
        Format("{} lacks the last applied entry", paths.wal));
  }
  snapshot::RaftSnapshot snapshot{.index = entry->index, .term = entry->term};
  snapshot.conf_state.voters = {dir->member};
  snapshot.data = snapshot::EncodeV2Store(membership, snapshot.index);
  RETURN_IF_ERROR(snapshot::WriteSnapFile(env, paths.snap, snapshot));
  raft::HardState state = dir->hard_state;
  state.commit = std::max(state.commit, snapshot.index);
  dir->wal->AppendHardState(state);
  WalSnapshot record{.index = snapshot.index, .term = snapshot.term};
  if (dir->level.StoresConfState()) record.conf_state = snapshot.conf_state;
  dir->wal->AppendSnapshot(record);
  return dir->wal->Sync();
}

}  // namespace

// The table is in the order of revisions, so this is a binary search.
StatusOr<Revision> NewestRevision(const engine::View& view) {
  const auto keys = view.NewIterator(engine::Table::kKey);
  uint64_t low = 0;  // a revision >= low exists, unless the table is empty
  uint64_t high = uint64_t{1} << 63;
  while (high - low > 1) {
    const uint64_t middle = low + (high - low) / 2;
    const engine::ChangeId id{.main = Revision(static_cast<int64_t>(middle))};
    keys->Seek(engine::RevisionKey(id, /*tombstone=*/false).view());
    RETURN_IF_ERROR(keys->status());
    (keys->Valid() ? low : high) = middle;
  }
  return Revision(static_cast<int64_t>(low));
}

// Rounding keeps the result the same while a few more revisions are written.
Revision RevisionBeyond(Revision highest) {
  const int64_t margins = std::min(highest.value() / kRevisionMargin + 2,
                                   INT64_MAX / kRevisionMargin);
  return Revision(margins * kRevisionMargin);
}

StatusOr<std::vector<std::string>> ClearAlarms(const engine::View& view,
                                               engine::Batch* batch) {
  std::vector<std::string> alarms;
  const auto rows = view.NewIterator(engine::Table::kAlarm);
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    etcdserverpb::AlarmMember alarm;
    const bool known = alarm.ParseFromString(std::string(rows->key())) &&
                       etcdserverpb::AlarmType_IsValid(alarm.alarm());
    alarms.push_back(
        Format("{} of member {}",
               known ? etcdserverpb::AlarmType_Name(alarm.alarm()) : "UNKNOWN",
               HexId(alarm.memberid())));
    batch->Erase(engine::Table::kAlarm, rows->key());
  }
  RETURN_IF_ERROR(rows->status());
  return alarms;
}

std::string ClearedAlarmsNote(const std::vector<std::string>& alarms) {
  std::string note;
  for (const std::string& alarm : alarms) {
    note += (note.empty() ? "note: cleared the old cluster's alarms: " : ", ") +
            alarm;
  }
  return note.empty() ? note : note + "\n";
}

// Like etcdutl, writes a change without a key at the bumped revision. That sets
// the store's revision, and etcd's calls find all earlier revisions compacted.
Status BumpRevision(engine::Backend* database, Revision revision,
                    engine::Batch* batch) {
  const engine::RevisionKey key({.main = revision}, /*tombstone=*/false);
  batch->Put(engine::Table::kKey, key.view(), "");
  batch->Put(engine::Table::kMeta, engine::meta::kScheduledCompact, key.view());
  ASSIGN_OR_RETURN(const auto view, database->NewView());
  RETURN_IF_ERROR(engine::StampSkippedTo(*view, revision, batch));
  ASSIGN_OR_RETURN(const Revision newest, NewestRevision(*view));
  ASSIGN_OR_RETURN(
      const Revision compacted,
      engine::ReadCompaction(*view, engine::meta::kScheduledCompact));
  RETURN_IF_ERROR(engine::RecordSkip(
      *view, std::max({newest, compacted, Revision(1)}), revision, batch));
  return HoldHistory(*view, compacted, batch);
}

// The log does not lead to the new revision, so a raft snapshot must keep it
// from being sent to a new member.
Status SkipRevisions(const NodeOptions& options, const NodeDeps& world,
                     const snapshot::Membership& membership,
                     Revision revision) {
  ASSIGN_OR_RETURN(DataDir dir, OpenDataDir(options, world));
  if (!dir.alone) {
    return FailedPreconditionError("only a cluster of one can skip revisions");
  }
  RETURN_IF_ERROR(
      SnapshotAtApplied(world.env, DataPaths(options), membership, &dir));
  engine::Batch batch;
  batch.Erase(engine::Table::kMeta, engine::meta::kIndexFile);
  RETURN_IF_ERROR(BumpRevision(dir.backend.get(), revision, &batch));
  RETURN_IF_ERROR(dir.backend->Write(batch));
  return dir.backend->Sync();
}

ClusterId RestoredClusterId(const std::vector<snapshot::MemberRecord>& members,
                            uint64_t salt) {
  std::vector<MemberId> ids;
  ids.reserve(members.size() + 1);
  for (const snapshot::MemberRecord& member : members) ids.push_back(member.id);
  if (salt != 0) ids.emplace_back(salt);
  return MakeClusterId(std::move(ids));
}

StatusOr<RestoredMember> CheckRestoreOptions(Env* env,
                                             const RestoreOptions& options) {
  ASSIGN_OR_RETURN(const NewMember made, Describe(options));
  const std::string data_dir = DataDirOf(options);
  RETURN_IF_ERROR(CheckIsNew(env, options, data_dir));
  return RestoredMember{
      .data_dir = data_dir, .member = made.self.id, .cluster = made.cluster};
}

StatusOr<std::unique_ptr<Staging>> BeginRestore(Env* env,
                                                const RestoreOptions& options) {
  ASSIGN_OR_RETURN(const RestoredMember checked,
                   CheckRestoreOptions(env, options));
  if (!options.snapshot.empty() && !env->Exists(options.snapshot)) {
    return NotFoundError(
        Format("open {}: no such file or directory", options.snapshot));
  }
  return Staging::Begin(env, checked.data_dir, options.wal_dir);
}

StatusOr<RestoredMember> StageSnapshot(Env* env, const RestoreOptions& options,
                                       const Staging& staging, Logger* logger) {
  ASSIGN_OR_RETURN(NewMember made, Describe(options));
  NodeOptions node;
  node.data_dir = staging.data_dir();
  node.wal_dir = staging.wal_dir();
  const DataPaths paths(node);
  RETURN_IF_ERROR(env->MakeDirs(paths.snap));
  RETURN_IF_ERROR(options.move_snapshot
                      ? MoveDatabase(env, options.snapshot, paths.database)
                      : CopyDatabase(env, options, paths.database, logger));
  const FirstLog log = MakeFirstLog(made.members);
  RestoredMember restored{.data_dir = DataDirOf(options),
                          .member = made.self.id,
                          .cluster = made.cluster};
  ASSIGN_OR_RETURN(restored.revision,
                   Rewrite(env, options, paths.database, &made, log, logger,
                           &restored.cleared_alarms));
  // etcdutl makes no jump from the same flags, and etcd compares no lineages.
  // Only another cluster id makes such a member and this one refuse each other.
  if (JumpsByDefault(options) && made.members.size() > 1) {
    restored.cluster = made.cluster = RestoredClusterId(
        made.members, options.cluster_salt + restored.revision.value());
  }
  RETURN_IF_ERROR(env->SyncDir(paths.snap));
  RETURN_IF_ERROR(
      WriteLog(env, paths, made, log, options.wal_segment_bytes, logger));
  if (options.add_files != nullptr) {
    RETURN_IF_ERROR(options.add_files(node.data_dir));
  }
  return restored;
}

StatusOr<RestoredMember> RestoreSnapshot(Env* env,
                                         const RestoreOptions& options,
                                         Logger* logger) {
  ASSIGN_OR_RETURN(const std::unique_ptr<Staging> staging,
                   BeginRestore(env, options));
  ASSIGN_OR_RETURN(RestoredMember restored,
                   StageSnapshot(env, options, *staging, logger));
  RETURN_IF_ERROR(staging->Install());
  return restored;
}

}  // namespace strata::node
