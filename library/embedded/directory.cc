#include "library/embedded/directory.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <vector>

#include "base/format.h"
#include "base/host/threads.h"
#include "base/loop/timer_queue.h"
#include "library/embedded/db_options.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"

namespace strata::embed {
namespace {

constexpr Duration kFirstLockPoll = std::chrono::milliseconds(1);
constexpr Duration kLongestLockPoll = std::chrono::milliseconds(50);

node::DataPaths PathsOf(const std::string& directory) {
  node::NodeOptions node;
  node.data_dir = directory;
  return node::DataPaths(node);
}

// Empty if the file cannot be read, unless a shortage is the reason.
StatusOr<std::string> FirstBytes(Env* env, const std::string& path,
                                 size_t size) {
  std::string bytes(size, '\0');
  if (!env->Exists(path)) return std::string();
  const auto file = env->Open(path, OpenMode::kReadOnly);
  if (IsShortage(file.status())) return file.status();
  if (!file.ok() || !(*file)->ReadAt(0, size, bytes.data()).ok()) bytes.clear();
  return bytes;
}

// Empty if there is none. A name alone proves nothing, so the files are read.
StatusOr<std::string> DescribeForeignStore(Env* env,
                                           const std::string& directory) {
  // LMDB's magic number follows a page header of 12 to 24 bytes.
  ASSIGN_OR_RETURN(const std::string meta,
                   FirstBytes(env, JoinPath(directory, "data.mdb"), 28));
  if (meta.contains("\xde\xc0\xef\xbe")) {
    return "an LMDB database (data.mdb)";
  }
  constexpr std::string_view kManifest = "MANIFEST-";
  ASSIGN_OR_RETURN(
      const std::string current,
      FirstBytes(env, JoinPath(directory, "CURRENT"), kManifest.size()));
  if (current != kManifest) return std::string();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env->List(directory));
  for (const std::string& name : names) {
    if (name == "IDENTITY" || name.starts_with("OPTIONS-")) {
      return Format("a RocksDB database (CURRENT, {})", name);
    }
  }
  return "a LevelDB database (CURRENT)";
}

Status RefuseForeignStore(Env* env, const std::string& directory) {
  RETURN_IF_ERROR(node::CheckNotGroup(env, directory));
  const node::DataPaths paths = PathsOf(directory);
  if (env->Exists(paths.wal) || env->Exists(paths.snap)) return Status::Ok();
  ASSIGN_OR_RETURN(const std::string found,
                   DescribeForeignStore(env, directory));
  if (found.empty()) return Status::Ok();
  return FailedPreconditionError(
      Format("{} holds {}, which Strata cannot open with any backend; choose "
             "another directory, and copy the keys into it",
             directory, found));
}

bool HasWriter(Env* env, const std::string& directory) {
  const auto file = env->Open(PathsOf(directory).database, OpenMode::kReadOnly);
  if (!file.ok()) return false;
  const StatusOr<bool> held = (*file)->HasWriter();
  return held.ok() && *held;
}

}  // namespace

FileModes ModesOf(const DbOptions& options) {
  const uint32_t searchable =
      options.file_mode | (options.file_mode & 0444) >> 2;
  return {.file = options.file_mode,
          .directory = options.directory_mode != 0 ? options.directory_mode
                                                   : searchable};
}

StatusOr<std::shared_ptr<DirectoryEnv>> PinStore(std::string* directory,
                                                 DbOptions* options) {
  ASSIGN_OR_RETURN(const auto node, ToNodeOptions(*directory, *options));
  std::shared_ptr<DirectoryEnv> pinned;
  if (options->in_memory) return pinned;
  *directory = node.data_dir;
  if (options->env == Env::Posix()) {
    ASSIGN_OR_RETURN(
        pinned, PinDirectory(*directory, ModesOf(*options), /*create=*/false));
    options->env = pinned.get();
  }
  RETURN_IF_ERROR(RefuseForeignStore(options->env, *directory));
  return pinned;
}

Status OpenWhenFree(const std::string& directory, const DbOptions& options,
                    const std::function<Status()>& try_open) {
  if (options.read_only || options.in_memory) return try_open();
  const Time deadline = MonotonicNow() + BoundedDelay(options.lock_timeout);
  for (Duration pause = kFirstLockPoll;;
       pause = std::min(2 * pause, kLongestLockPoll)) {
    const Duration left = deadline - MonotonicNow();
    if (left <= Duration::zero()) return try_open();
    // A failed attempt searches all processes for the holder, and may stop a
    // replication plug-in.
    if (!HasWriter(options.env, directory)) {
      Status status = try_open();
      if (status.code() != Code::kUnavailable || IsShortage(status) ||
          options.replication != nullptr) {
        return status;
      }
    }
    SleepFor(std::min(pause, left));
  }
}

Status ExcludeOtherCreators(Env* env, const std::string& directory,
                            const std::function<Status()>& try_open) {
  const std::string path = JoinPath(directory, node::layout::kCreationLock);
  if (env->Exists(PathsOf(directory).snap) && !env->Exists(path))
    return try_open();
  // The open explains better why a directory cannot be used.
  if (!env->MakeDirs(directory).ok()) return try_open();
  ASSIGN_OR_RETURN(const auto lock, env->Open(path, OpenMode::kCreate));
  RETURN_IF_ERROR(lock->Lock());
  Status status = try_open();
  // Any earlier, two creators could lock different files of that name.
  if (env->Exists(PathsOf(directory).snap)) env->Remove(path).IgnoreError();
  return status;
}

}  // namespace strata::embed
