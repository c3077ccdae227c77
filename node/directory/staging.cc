#include "node/directory/staging.h"

#include <vector>

#include "node/common/layout.h"

namespace strata::node {
namespace {

// The entries that FinishInstall has yet to move. It is the sign of a commit,
// even if it is empty.
std::string CommittedEntries(const std::string& data_dir) {
  return JoinPath(layout::InMember(data_dir, layout::kRestored),
                  layout::kMember);
}

}  // namespace

StatusOr<std::unique_ptr<Staging>> Staging::Begin(Env* env,
                                                  const std::string& data_dir,
                                                  const std::string& wal_dir) {
  std::unique_ptr<Staging> staging(
      new Staging(env, layout::WithoutLastSlashes(data_dir),
                  layout::WithoutLastSlashes(wal_dir)));
  const std::string& data = staging->data_;
  const std::string& wal = staging->wal_;
  // An existing directory may be a mount point, which no rename can cross.
  const std::string member = JoinPath(data, layout::kMember);
  const bool has_member = env->Exists(member);
  ASSIGN_OR_RETURN(
      staging->scratch_,
      ScratchDir::At(
          env, env->Exists(data)
                   ? JoinPath(has_member ? member : data, layout::kRestoring)
                   : data + layout::kRestoring));
  staging->staged_data_ = staging->scratch_->Path("data");
  if (!has_member && wal.starts_with(data + "/")) {
    staging->staged_wal_ = staging->staged_data_ + wal.substr(data.size());
  } else if (!wal.empty()) {
    ASSIGN_OR_RETURN(staging->wal_scratch_,
                     ScratchDir::At(env, wal + layout::kRestoring));
    staging->staged_wal_ = staging->wal_scratch_->Path(layout::kWal);
  }
  return staging;
}

// Puts a separate log where FinishInstall looks for it. It has no effect there
// until the data is committed.
Status Staging::CommitLog() {
  const std::string ready = layout::NextToLog(wal_, layout::kRestored);
  RETURN_IF_ERROR(env_->RemoveAll(ready));
  return MoveEntries(env_, staged_wal_, ready);
}

Status Staging::Install() {
  if (wal_scratch_ != nullptr) RETURN_IF_ERROR(CommitLog());
  if (env_->Exists(JoinPath(data_, layout::kMember))) {
    const std::string committed = layout::InMember(data_, layout::kRestored);
    RETURN_IF_ERROR(env_->RemoveAll(committed));
    RETURN_IF_ERROR(MoveEntries(env_, staged_data_, committed));
  } else {
    if (wal_scratch_ != nullptr) {
      RETURN_IF_ERROR(env_->MakeDirs(CommittedEntries(staged_data_)));
    }
    RETURN_IF_ERROR(MoveEntries(env_, staged_data_, data_));
  }
  return FinishInstall(env_, data_, wal_);
}

Status FinishInstall(Env* env, const std::string& data_dir,
                     const std::string& wal_dir) {
  const std::string entries = CommittedEntries(data_dir);
  if (!env->Exists(entries)) return Status::Ok();
  const std::string member = JoinPath(data_dir, layout::kMember);
  RETURN_IF_ERROR(env->SyncDir(member));
  RETURN_IF_ERROR(MoveEntries(env, entries, member));
  if (!wal_dir.empty()) {
    const std::string log = layout::WithoutLastSlashes(wal_dir);
    const std::string ready = layout::NextToLog(log, layout::kRestored);
    if (env->Exists(ready)) RETURN_IF_ERROR(env->Rename(ready, log));
    RETURN_IF_ERROR(env->SyncDir(DirName(log)));
  }
  RETURN_IF_ERROR(env->RemoveAll(DirName(entries)));
  return env->SyncDir(member);
}

Status MoveEntries(Env* env, const std::string& from, const std::string& to) {
  if (!env->Exists(to)) {
    RETURN_IF_ERROR(env->Rename(from, to));
    RETURN_IF_ERROR(env->SyncDir(DirName(to)));
    return env->SyncDir(DirName(from));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env->List(from));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(env->Rename(JoinPath(from, name), JoinPath(to, name)));
  }
  RETURN_IF_ERROR(env->SyncDir(to));
  return env->SyncDir(from);
}

}  // namespace strata::node
