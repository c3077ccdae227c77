#include "cmd/utl/common/target.h"

#include "base/format.h"
#include "engine/backends/backend_dir.h"
#include "node/common/layout.h"
#include "snapshot/db_snapshot.h"

namespace strata::utl {
namespace {

bool IsDirectory(Env* env, const std::string& path) {
  return env->List(path).ok();
}

// Returns the db file's path, or an error if the store uses LevelDB.
StatusOr<std::string> DatabaseFileIn(Env* env, const std::string& data_dir) {
  const std::string path = DatabaseIn(data_dir);
  if (!env->Exists(path) && env->Exists(engine::BackendPath(
                                SnapIn(data_dir), BackendKind::kLevelDb))) {
    return FailedPreconditionError(
        Format("{} uses the LevelDB backend and has no db file; to convert it, "
               "run stratautl db convert --to btree",
               data_dir));
  }
  return path;
}

Status CheckOne(const Target& target, const std::string& what) {
  if (target.file.empty() == target.data_dir.empty()) {
    return InvalidArgumentError(
        target.file.empty()
            ? Format("specify a {} or --data-dir", what)
            : Format("specify either a {} or --data-dir, not both", what));
  }
  return Status::Ok();
}

}  // namespace

void AddTarget(Command* command, Target* target, const std::string& what) {
  command->positionals.Add(what, &target->file, "Path to inspect");
  command->flags.Add(
      "data-dir", &target->data_dir,
      Format("A data directory, not in use, instead of {}", what));
}

std::string DatabaseIn(const std::string& data_dir) {
  return JoinPath(SnapIn(data_dir), "db");
}

std::string SnapIn(const std::string& data_dir) {
  return node::layout::InMember(data_dir, node::layout::kSnap);
}

std::string WalIn(const std::string& data_dir) {
  return node::layout::InMember(data_dir, node::layout::kWal);
}

bool IsBackupFile(Env* env, const std::string& path) {
  constexpr uint64_t kSmallestPageBytes = 512;
  if (IsDirectory(env, path)) return false;
  const auto file = env->Open(path, OpenMode::kReadOnly);
  if (!file.ok()) return false;
  const StatusOr<uint64_t> size = (*file)->Size();
  return size.ok() && *size % kSmallestPageBytes == snapshot::kSha256Bytes;
}

Status RefuseBackupFile(Env* env, const std::string& path) {
  if (!IsBackupFile(env, path)) return Status::Ok();
  return FailedPreconditionError(Format(
      "{} is a backup file, which can only be read, and not through "
      "--data-dir; `stratautl snapshot restore` makes a data directory of it",
      path));
}

std::string DataDirOf(Env* env, const Target& target) {
  if (!target.data_dir.empty() || target.file.empty()) return target.data_dir;
  return IsDirectory(env, target.file) ? target.file : std::string();
}

StatusOr<std::string> DatabasePath(Env* env, const Target& target) {
  RETURN_IF_ERROR(CheckOne(target, "db file"));
  RETURN_IF_ERROR(RefuseBackupFile(env, target.data_dir));
  const std::string data_dir = DataDirOf(env, target);
  if (!data_dir.empty()) return DatabaseFileIn(env, data_dir);
  return target.file;
}

StatusOr<std::string> WalPath(Env* env, const Target& target) {
  RETURN_IF_ERROR(CheckOne(target, "log directory"));
  const std::string& directory =
      target.data_dir.empty() ? target.file : target.data_dir;
  const std::string inside = WalIn(directory);
  if (!target.data_dir.empty() || IsDirectory(env, inside)) return inside;
  // A store has its log in member/wal. The directory of a program's own
  // WriteAheadLog or RaftGroup has it in wal.
  const std::string folder = JoinPath(directory, "wal");
  return IsDirectory(env, folder) ? folder : directory;
}

}  // namespace strata::utl
