#include "base/posix/owner.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstring>
#include <functional>
#include <tuple>

#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/posix/posix_env.h"

namespace strata {
namespace {

// In a container, root may be able to give a file away, but not to open it.
bool MayOpenAnyFile() {
  __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets = {};
  return syscall(SYS_capget, &header, sets.data()) == 0 &&
         (sets[0].effective & CAP_TO_MASK(CAP_DAC_OVERRIDE)) != 0;
}

int OpenPath(int directory, const char* name, int flags) {
  const auto create = [&] {
    return openat(directory, name, flags | O_PATH | O_CLOEXEC);
  };
  return NewDescriptor(std::cref(create), InChild::kUsable);
}

}  // namespace

bool CopyOwner(const Env* env, const std::string& model,
               const std::string& path) {
  struct stat wanted = {};
  return IsPosixEnv(env) && geteuid() == 0 &&
         stat(model.c_str(), &wanted) == 0 && wanted.st_uid != 0 &&
         lchown(path.c_str(), wanted.st_uid, wanted.st_gid) == 0;
}

// The parent's owner can replace any part of the path with a link. So this
// works on descriptors, and gives away only an entry of that user's directory
// that has no other name.
void InheritOwner(int directory, const char* name) {
  const std::string parent_name = DirName(name);
  struct stat wanted = {};
  if (fstatat(directory, parent_name.c_str(), &wanted, 0) != 0 ||
      wanted.st_uid == 0 || !MayOpenAnyFile()) {
    return;
  }
  const int parent = OpenPath(directory, parent_name.c_str(), O_DIRECTORY);
  if (parent < 0) return;
  const char* const slash = std::strrchr(name, '/');
  const int entry =
      OpenPath(parent, slash == nullptr ? name : slash + 1, O_NOFOLLOW);
  struct stat found = {};
  if (entry >= 0 && fstat(parent, &wanted) == 0 && fstat(entry, &found) == 0 &&
      (S_ISDIR(found.st_mode) || found.st_nlink == 1)) {
    std::ignore =
        fchownat(entry, "", wanted.st_uid, wanted.st_gid, AT_EMPTY_PATH);
  }
  if (entry >= 0) close(entry);
  close(parent);
}

std::string RootOwnerNote(const Env* env, const std::string& path,
                          const std::string& other_path) {
  if (!IsPosixEnv(env) || geteuid() != 0) return "";
  return Format(
      "note: only root can open what was restored; to let another user open "
      "it, run `chown -R USER: {}{}`\n",
      path, other_path.empty() ? "" : " " + other_path);
}

}  // namespace strata
