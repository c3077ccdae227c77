#include "node/directory/scratch_dir.h"

#include <algorithm>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"

namespace strata::node {
namespace {

constexpr char kScratchPrefix[] = "strata-scratch-";
constexpr char kLockName[] = "strata-scratch.lock";

// Removes the lock file last, so that a crash in between leaves a directory
// that is still recognized.
Status RemoveContent(Env* env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env->List(path));
  for (const std::string& name : names) {
    if (name != kLockName)
      RETURN_IF_ERROR(env->RemoveAll(JoinPath(path, name)));
  }
  return env->SyncDir(path);
}

}  // namespace

StatusOr<std::unique_ptr<ScratchDir>> ScratchDir::At(Env* env,
                                                     const std::string& path) {
  RETURN_IF_ERROR(env->MakeDirs(path));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env->List(path));
  if (!names.empty() && std::ranges::count(names, kLockName) == 0) {
    return FailedPreconditionError(
        Format("{} is needed for temporary files, but has others; move it away",
               path));
  }
  ASSIGN_OR_RETURN(std::unique_ptr<File> lock,
                   env->Open(JoinPath(path, kLockName), OpenMode::kCreate));
  if (const Status locked = lock->Lock(); !locked.ok()) {
    return FailedPreconditionError(
        Format("another restore is using {}: {}", path, locked.message()));
  }
  RETURN_IF_ERROR(RemoveContent(env, path));  // makes the lock file durable
  return std::unique_ptr<ScratchDir>(
      new ScratchDir(env, path, std::move(lock)));
}

StatusOr<std::unique_ptr<ScratchDir>> ScratchDir::Below(
    Env* env, const std::string& parent, uint64_t id) {
  RETURN_IF_ERROR(env->MakeDirs(parent));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env->List(parent));
  for (const std::string& name : names) {
    if (!name.starts_with(kScratchPrefix)) continue;
    // With nothing but the lock file, its owner may not have locked it yet.
    const auto inside = env->List(JoinPath(parent, name));
    if (!inside.ok() || inside->size() < 2) continue;
    At(env, JoinPath(parent, name)).status().IgnoreError();
  }
  return At(env, JoinPath(parent, kScratchPrefix + HexId(id)));
}

ScratchDir::~ScratchDir() {
  if (RemoveContent(env_, path_).ok()) env_->RemoveAll(path_).IgnoreError();
}

}  // namespace strata::node
