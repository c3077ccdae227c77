#include "extras/archive/standby/directory.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/shortage.h"
#include "base/strings.h"
#include "extras/archive/format/records.h"
#include "extras/archive/standby/archive_source.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"
#include "node/directory/identity.h"
#include "node/directory/restore.h"
#include "node/replication/standby/standby_dir.h"
#include "raft/shell/incoming_snapshot.h"

namespace strata::archive {
namespace {

using Phase = StandbyState::Phase;

constexpr std::string_view kStateHeader = "strata standby 1";
constexpr std::array<std::string_view, 4> kPhaseNames = {
    "following", "promoting", "restored", "promoted"};
constexpr uint64_t kMaxStateBytes = 16 << 10;
// For the first segments of the promoted member's log.
constexpr uint64_t kPromotionSpareBytes = 128 << 20;

// A file in place of DIR/member stops etcd, and any Strata without the flag.
constexpr std::string_view kGuardText =
    "This is the data directory of a Strata standby. Start it with "
    "--standby-of,\nand make it writable with `stratactl standby promote`.\n";

std::string EncodeState(const StandbyState& state) {
  std::ostringstream text;
  text << kStateHeader << "\n"
       << kPhaseNames[static_cast<size_t>(state.phase)] << " " << state.timeline
       << " " << state.new_revision.value() << " " << state.entry_time << " "
       << state.last_revision.value() << "\n"
       << state.wal_dir << "\n";
  return text.str();
}

StatusOr<StandbyState> DecodeState(const std::string& bytes,
                                   const std::string& path) {
  std::istringstream text(bytes);
  StandbyState state;
  std::string header, phase;
  int64_t new_revision = 0, last_revision = 0;
  std::getline(text, header);
  text >> phase >> state.timeline >> new_revision >> state.entry_time >>
      last_revision;
  std::getline(text.ignore(), state.wal_dir);
  const auto* const found = std::ranges::find(kPhaseNames, phase);
  if (found != kPhaseNames.end()) {
    state.phase = static_cast<Phase>(found - kPhaseNames.begin());
    state.new_revision = Revision(new_revision);
    state.last_revision = Revision(last_revision);
    if (EncodeState(state) == bytes) return state;
  }
  return DataLossError(
      Format("{} is damaged, or was written by a later release", path));
}

std::string InitialCluster(const node::NodeOptions& member) {
  if (!member.initial_cluster.empty()) return member.initial_cluster;
  std::vector<std::string> parts;
  parts.reserve(member.initial_advertise_peer_urls.size());
  for (const std::string& url : member.initial_advertise_peer_urls) {
    parts.push_back(member.name + "=" + url);
  }
  return Join(parts, ",");
}

Status CheckWalDirIsFree(Env* env, const node::NodeOptions& member) {
  const std::string& wal_dir = member.wal_dir;
  if (wal_dir.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const std::string path, AbsolutePath(env, wal_dir));
  for (const std::string& folder :
       {node::DataPaths(member).member, node::StandbyPath(member)}) {
    ASSIGN_OR_RETURN(const std::string replaced, AbsolutePath(env, folder));
    if (!(path + "/").starts_with(replaced + "/")) continue;
    return FailedPreconditionError(
        Format("--wal-dir {} is in {}, which a promotion replaces; leave the "
               "flag out, or name another directory",
               wal_dir, folder));
  }
  if (!env->Exists(wal_dir)) return Status::Ok();
  ASSIGN_OR_RETURN(const auto names, env->List(wal_dir));
  if (names.empty()) return Status::Ok();
  return FailedPreconditionError(
      Format("--wal-dir {} is not empty; a standby creates its log there when "
             "it is promoted",
             wal_dir));
}

// Takes the steps that create a log, and leaves an empty directory.
Status ProbeWalDir(Env* env, const node::NodeOptions& member) {
  if (member.wal_dir.empty()) return Status::Ok();
  RETURN_IF_ERROR(CheckWalDirIsFree(env, member));
  const std::string temporary = member.wal_dir + ".tmp";
  Status status = env->RemoveAll(temporary);
  if (status.ok()) status = env->MakeDirs(temporary);
  if (status.ok()) status = env->Rename(temporary, member.wal_dir);
  if (status.ok()) return status;
  env->Remove(temporary).IgnoreError();  // it may not exist
  return FailedPreconditionError(
      Format("a promotion could not create its log in --wal-dir {}: {}; name a "
             "directory whose parent is writable, and that is neither a mount "
             "point nor a link",
             member.wal_dir, status.message()));
}

}  // namespace

Status CheckStandbyOptions(const node::NodeOptions& member) {
  if (member.backend != BackendKind::kBtree) {
    return InvalidArgumentError("--standby-of requires --backend btree");
  }
  ASSIGN_OR_RETURN(const auto members,
                   node::ParseInitialCluster(InitialCluster(member),
                                             member.initial_cluster_token));
  if (members.size() > 1) {
    return InvalidArgumentError(
        Format("--standby-of runs a single member, but --initial-cluster names "
               "{}; add the others after promotion",
               members.size()));
  }
  return node::FindLocalMember(members, member.name,
                               member.initial_advertise_peer_urls)
      .status();
}

StandbyDirectory::StandbyDirectory(Env* env, node::NodeOptions member,
                                   Logger* logger)
    : env_(env),
      member_(std::move(member)),
      logger_(logger),
      home_(node::StandbyPath(member_)),
      snap_(node::layout::InMember(home_, node::layout::kSnap)),
      staging_(JoinPath(home_, node::layout::kRestored)) {}

StatusOr<StandbyState> StandbyDirectory::ReadState(
    Env* env, const node::NodeOptions& member) {
  const std::string path = JoinPath(node::StandbyPath(member), "state");
  StandbyState state;
  if (env->Exists(path)) {
    ASSIGN_OR_RETURN(const std::string bytes,
                     ReadFile(env, path, kMaxStateBytes));
    ASSIGN_OR_RETURN(state, DecodeState(bytes, path));
  }
  const Status listed = env->List(node::DataPaths(member).member).status();
  // A member directory that cannot be listed may still hold data, so it must
  // not be treated as missing.
  if (IsShortage(listed) || listed.code() == Code::kPermissionDenied)
    return listed;
  if (listed.ok() && state.phase < Phase::kRestored) {
    return FailedPreconditionError(
        Format("{} holds an ordinary member's data, which a standby would "
               "replace. To run that member, also if it is a promoted standby, "
               "remove --standby-of. For a new standby, keep this directory, "
               "and name another with --data-dir",
               member.data_dir));
  }
  if (!listed.ok() && state.phase == Phase::kPromoted) {
    return FailedPreconditionError(Format(
        "{} was promoted, but its folder \"member\", which has all data, is "
        "missing. Put that folder back, or restore the archive. For a new "
        "standby, name another directory with --data-dir",
        member.data_dir));
  }
  if (state.phase == Phase::kFollowing ||
      (state.phase == Phase::kPromoting && state.wal_dir != member.wal_dir)) {
    RETURN_IF_ERROR(CheckWalDirIsFree(env, member));
  } else if (state.phase == Phase::kRestored &&
             state.wal_dir != member.wal_dir) {
    return FailedPreconditionError(
        Format("the promotion of {} began with --wal-dir \"{}\"; start with "
               "that value to finish it",
               member.data_dir, state.wal_dir));
  }
  return state;
}

StatusOr<std::unique_ptr<StandbyDirectory>> StandbyDirectory::Open(
    Env* env, const node::NodeOptions& member, Logger* logger) {
  RETURN_IF_ERROR(ReadState(env, member).status());
  std::unique_ptr<StandbyDirectory> dir(
      new StandbyDirectory(env, member, logger));
  RETURN_IF_ERROR(env->MakeDirs(dir->home_));
  ASSIGN_OR_RETURN(dir->lock_,
                   env->Open(JoinPath(dir->home_, "lock"), OpenMode::kCreate));
  RETURN_IF_ERROR(dir->lock_->Lock());
  // The previous holder of the lock may have changed it.
  ASSIGN_OR_RETURN(dir->state_, ReadState(env, member));
  if (dir->state_.phase == Phase::kPromoting &&
      dir->state_.wal_dir != member.wal_dir) {
    RETURN_IF_ERROR(ProbeWalDir(env, member));
    StandbyState moved = dir->state_;
    moved.wal_dir = member.wal_dir;
    RETURN_IF_ERROR(dir->Save(moved));
  }
  if (dir->state_.phase != Phase::kFollowing) return dir;
  RETURN_IF_ERROR(env->MakeDirs(dir->snap_));
  const std::string guard = node::DataPaths(member).member;
  if (!env->Exists(guard)) {
    RETURN_IF_ERROR(WriteFileAtomically(env, guard, kGuardText));
  }
  RETURN_IF_ERROR(ProbeWalDir(env, member));
  return dir;
}

bool StandbyDirectory::HasDatabase() const {
  return !state_.timeline.empty() && env_->Exists(JoinPath(snap_, "db"));
}

Status StandbyDirectory::Save(const StandbyState& state) {
  RETURN_IF_ERROR(
      WriteFileAtomically(env_, JoinPath(home_, "state"), EncodeState(state)));
  state_ = state;
  return Status::Ok();
}

Status StandbyDirectory::Seed(node::EntrySource* source) {
  RETURN_IF_ERROR(env_->RemoveAll(DirName(snap_)));
  RETURN_IF_ERROR(env_->MakeDirs(snap_));
  ASSIGN_OR_RETURN(
      const node::DatabaseSummary database,
      node::FetchStandbyDatabase(source, LogIndex(), env_, snap_, logger_));
  RETURN_IF_ERROR(Save({.timeline = source->history()}));
  RETURN_IF_ERROR(
      env_->Rename(raft::IncomingDatabasePath(snap_, database.applied),
                   JoinPath(snap_, "db")));
  return env_->SyncDir(snap_);
}

Status StandbyDirectory::CheckSpace() const {
  const StatusOr<uint64_t> free = env_->FreeBytes(home_);
  if (free.status().code() == Code::kUnimplemented) return Status::Ok();
  RETURN_IF_ERROR(free.status());
  ASSIGN_OR_RETURN(const auto database,
                   env_->Open(JoinPath(snap_, "db"), OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const uint64_t bytes, database->Size());
  const uint64_t needed = bytes + kPromotionSpareBytes;
  if (*free >= needed) return Status::Ok();
  return ResourceExhaustedError(
      Format("a promotion copies the database, and needs {} MiB in {}, which "
             "has {} MiB free",
             needed >> 20, member_.data_dir, *free >> 20));
}

Status StandbyDirectory::BeginPromotion(Revision new_revision,
                                        int64_t entry_time) {
  RETURN_IF_ERROR(ProbeWalDir(env_, member_));
  RETURN_IF_ERROR(CheckSpace());
  return Save({.phase = Phase::kPromoting,
               .timeline = state_.timeline,
               .new_revision = new_revision,
               .entry_time = entry_time,
               .wal_dir = member_.wal_dir});
}

// The standby's database is only read, so this step can be repeated.
Status StandbyDirectory::Restore() {
  RETURN_IF_ERROR(CheckStandbyOptions(member_));
  RETURN_IF_ERROR(env_->RemoveAll(staging_));
  if (!state_.wal_dir.empty()) RETURN_IF_ERROR(env_->RemoveAll(state_.wal_dir));
  ASSIGN_OR_RETURN(
      const node::RestoredMember restored,
      node::RestoreSnapshot(
          env_,
          {.snapshot = JoinPath(snap_, "db"),
           .name = member_.name,
           .data_dir = staging_,
           .wal_dir = state_.wal_dir,
           .initial_cluster = InitialCluster(member_),
           .initial_cluster_token = member_.initial_cluster_token,
           .initial_advertise_peer_urls = member_.initial_advertise_peer_urls,
           .skip_hash_check = true,
           .new_revision = state_.new_revision,
           .compression = member_.compression},
          logger_));
  ASSIGN_OR_RETURN(
      const node::DatabaseSummary database,
      node::SummarizeDatabase(env_, JoinPath(snap_, "db"), logger_));
  ASSIGN_OR_RETURN(const TimelineId timeline, ParseHistory(state_.timeline));
  alarms_ = restored.cleared_alarms;
  for (const std::string& alarm : alarms_) {
    logger_->Warn("cleared an alarm of the old cluster", {{"alarm", alarm}});
  }
  // The promoted member names this as the parent of its timeline.
  RETURN_IF_ERROR(WriteOrigin(env_, staging_,
                              {.timeline = timeline,
                               .position = {.index = database.applied,
                                            .revision = database.revision,
                                            .time = state_.entry_time},
                               .new_revision = state_.new_revision,
                               .cluster = restored.cluster,
                               .end = database.applied}));
  StandbyState next = state_;
  next.phase = Phase::kRestored;
  next.last_revision = database.revision;
  return Save(next);
}

Status StandbyDirectory::MoveIntoPlace() {
  const std::string from = JoinPath(staging_, node::layout::kMember);
  const std::string to = node::DataPaths(member_).member;
  if (env_->Exists(from)) {
    if (env_->Exists(to)) RETURN_IF_ERROR(env_->Remove(to));  // the guard
    RETURN_IF_ERROR(node::MoveEntries(env_, from, to));
  }
  // The rename may precede a crash of the process.
  RETURN_IF_ERROR(env_->SyncDir(member_.data_dir));
  RETURN_IF_ERROR(env_->SyncDir(staging_));
  StandbyState next = state_;
  next.phase = Phase::kPromoted;
  return Save(next);
}

Status StandbyDirectory::FinishPromotion() {
  if (state_.phase == Phase::kPromoting) RETURN_IF_ERROR(Restore());
  if (state_.phase == Phase::kRestored) RETURN_IF_ERROR(MoveIntoPlace());
  RETURN_IF_ERROR(env_->RemoveAll(staging_));
  return env_->RemoveAll(DirName(snap_));
}

}  // namespace strata::archive
