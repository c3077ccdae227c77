#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/env.h"

namespace strata {

// The permissions of new files and directories. The umask does not apply.
// Aligned, so that with clang an atomic of it does not need libatomic.
struct alignas(8) FileModes {
  uint32_t file = 0600;
  uint32_t directory = 0700;
};

// Like Env::Posix(), with other modes.
std::unique_ptr<Env> NewPosixEnv(FileModes modes);

// Like Env::Posix(), but what root creates below one of a store's `directories`
// gets the owner of its parent (InheritOwner). Empty names are ignored.
std::unique_ptr<Env> NewStoreEnv(const std::vector<std::string>& directories);

// Like NewStoreEnv, but paths at or below one directory are resolved from a
// descriptor of it. So they keep their meaning if the directory is renamed, or
// a link to it changes. A forked child inherits none of its files, but may open
// its own.
class DirectoryEnv : public Env {
 public:
  // Negative while the directory does not exist.
  virtual int descriptor() const = 0;
  // Closes the descriptor; later calls for the directory fail.
  // REQUIRES: no call is in progress
  virtual void Unpin() = 0;
  // From now on File::LockAllowingReaders takes its flock(2) shared. It still
  // excludes all other writers. REQUIRES: no call is in progress
  virtual void ShareWholeFileLocks() = 0;
  // Applies to what is created from now on.
  virtual void SetModes(FileModes modes) = 0;
};

// Without `create`, a missing directory is pinned as soon as it exists.
// REQUIRES: `path` is absolute
StatusOr<std::unique_ptr<DirectoryEnv>> PinDirectory(const std::string& path,
                                                     FileModes modes,
                                                     bool create);

// "NFS" or "SMB" if `path` is on such a file system; otherwise empty.
std::string_view NetworkFileSystemOf(const Env* env, const std::string& path);
// The same for a type of statfs(2).
std::string_view NetworkFileSystemName(uint32_t type);

// Whether `env` is Env::Posix(), or comes from this file.
bool IsPosixEnv(const Env* env);

}  // namespace strata
