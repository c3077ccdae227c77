#include "node/cluster/rejoin/old_files.h"

#include <algorithm>
#include <charconv>
#include <system_error>
#include <vector>

#include "base/format.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"
#include "wal/wal.h"

namespace strata::node::rejoin {
namespace {

StatusOr<std::vector<std::string>> ListIfPresent(Env* env,
                                                 const std::string& path) {
  auto names = env->List(path);
  if (names.status().code() != Code::kNotFound) return names;
  return std::vector<std::string>();
}

std::string DataRoot(const NodeOptions& options) {
  return layout::InMember(options.data_dir, layout::kSetAside);
}

std::string LogRoot(const NodeOptions& options) {
  if (options.wal_dir.empty()) return DataRoot(options);
  return layout::NextToLog(options.wal_dir, layout::kSetAside);
}

// The numbers of the sets below `root`. Other names are ignored.
StatusOr<std::vector<uint64_t>> ListSets(Env* env, const std::string& root) {
  ASSIGN_OR_RETURN(const auto names, ListIfPresent(env, root));
  std::vector<uint64_t> sets;
  for (const std::string& name : names) {
    uint32_t set = 0;
    const char* const end = name.data() + name.size();
    const auto [parsed, error] = std::from_chars(name.data(), end, set);
    if (error == std::errc() && parsed == end) sets.push_back(set);
  }
  return sets;
}

// Syncs even if `from` is gone: the rename may precede a crash of the process.
Status MoveInto(Env* env, const std::string& from, const std::string& root,
                uint64_t set, const std::string& name) {
  const std::string folder = JoinPath(root, std::to_string(set));
  RETURN_IF_ERROR(env->MakeDirs(folder));
  if (env->Exists(from)) {
    RETURN_IF_ERROR(env->Rename(from, JoinPath(folder, name)));
  }
  RETURN_IF_ERROR(env->SyncDir(folder));
  return env->SyncDir(DirName(from));
}

Status DeleteOldSets(Env* env, const std::string& root, uint64_t newest) {
  ASSIGN_OR_RETURN(const std::vector<uint64_t> sets, ListSets(env, root));
  for (const uint64_t set : sets) {
    if (set + kMaxSetsAside > newest) continue;
    RETURN_IF_ERROR(env->RemoveAll(JoinPath(root, std::to_string(set))));
  }
  return Status::Ok();
}

}  // namespace

StatusOr<Contents> Inspect(Env* env, const NodeOptions& options,
                           const std::string& last_wal_dir) {
  const DataPaths paths(options);
  if (env->Exists(paths.shared)) {
    return FailedPreconditionError(Format(
        "{} belongs to a store with a replication plug-in, not to a member",
        options.data_dir));
  }
  ASSIGN_OR_RETURN(const auto log_files, ListIfPresent(env, paths.wal));
  ASSIGN_OR_RETURN(const auto data_files, ListIfPresent(env, paths.snap));
  if (Wal::Exists(env, paths.wal)) return Contents::kLog;
  for (const std::string& other :
       {JoinPath(paths.member, layout::kWal), last_wal_dir}) {
    if (other.empty() || !Wal::Exists(env, other)) continue;
    return FailedPreconditionError(
        Format("there is no log in {}, but one in {}; correct --wal-dir",
               paths.wal, other));
  }
  if (!log_files.empty() && !options.wal_dir.empty() &&
      options.wal_dir != last_wal_dir) {
    return FailedPreconditionError(Format(
        "--wal-dir {} has no log, but contains {}; choose an empty directory",
        options.wal_dir, log_files[0]));
  }
  return log_files.empty() && data_files.empty() ? Contents::kNothing
                                                 : Contents::kRemains;
}

StatusOr<uint64_t> NextSet(Env* env, const NodeOptions& options) {
  uint64_t newest = 0;
  for (const std::string& root : {DataRoot(options), LogRoot(options)}) {
    ASSIGN_OR_RETURN(const std::vector<uint64_t> sets, ListSets(env, root));
    for (const uint64_t set : sets) newest = std::max(newest, set);
  }
  return newest + 1;
}

std::string SetPath(const NodeOptions& options, uint64_t set) {
  return JoinPath(DataRoot(options), std::to_string(set));
}

Status SetAside(Env* env, const NodeOptions& options, uint64_t set) {
  const DataPaths paths(options);
  // Delete first, because the disk may be nearly full.
  RETURN_IF_ERROR(DeleteOldSets(env, DataRoot(options), set));
  RETURN_IF_ERROR(DeleteOldSets(env, LogRoot(options), set));
  RETURN_IF_ERROR(
      MoveInto(env, paths.wal, LogRoot(options), set, layout::kWal));
  RETURN_IF_ERROR(
      MoveInto(env, paths.snap, DataRoot(options), set, layout::kSnap));
  return MoveInto(env, paths.index, DataRoot(options), set, layout::kIndex);
}

}  // namespace strata::node::rejoin
