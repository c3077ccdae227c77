#include "base/posix/posix_env.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/host/fault_domain.h"
#include "base/posix/owner.h"
#include "base/posix/posix_file.h"

namespace strata {

namespace {

int OpenFlags(OpenMode mode) {
  switch (mode) {
    case OpenMode::kReadOnly:
      return O_RDONLY;
    case OpenMode::kReadWrite:
      return O_RDWR;
    case OpenMode::kCreate:
      return O_RDWR | O_CREAT;
    case OpenMode::kCreateNew:
      return O_RDWR | O_CREAT | O_EXCL;
  }
  return O_RDONLY;
}

// A path as the *at system calls take it.
struct Location {
  int directory;
  const char* name;
};

bool IsDirectory(Location at) {
  struct stat info;
  return fstatat(at.directory, at.name, &info, 0) == 0 && S_ISDIR(info.st_mode);
}

std::string WithoutFinalSlash(const std::string& path) {
  return path.substr(0, path.find_last_not_of('/') + 1);
}

bool HasOtherLinks(Location at, struct stat* info) {
  return fstatat(at.directory, at.name, info, AT_SYMLINK_NOFOLLOW) == 0 &&
         S_ISREG(info->st_mode) && info->st_nlink > 1;
}

// Durably copies a file's contents, owner and mode into an empty file.
Status CopyFile(const File& from, const struct stat& info, File* to) {
  constexpr uint64_t kPieceBytes = 1 << 20;
  const int descriptor = *PosixDescriptor(*to);
  // Only root may give a file away, and some file systems have no modes.
  std::ignore = fchown(descriptor, info.st_uid, info.st_gid);
  fchmod(descriptor, info.st_mode & ALLPERMS);
  ASSIGN_OR_RETURN(const uint64_t size, from.Size());
  std::string piece;
  for (uint64_t at = 0; at < size; at += piece.size()) {
    piece.resize(std::min(kPieceBytes, size - at));
    RETURN_IF_ERROR(from.ReadAt(at, piece.size(), piece.data()));
    RETURN_IF_ERROR(to->WriteAt(at, piece));
  }
  return to->Sync();
}

class PosixEnv final : public DirectoryEnv {
 public:
  // `root` and `stores` have no final slash.
  explicit PosixEnv(FileModes modes = {},
                    std::optional<std::string> root = std::nullopt,
                    std::vector<std::string> stores = {})
      : modes_(modes), root_(std::move(root)), stores_(std::move(stores)) {}
  ~PosixEnv() override { CloseDescriptor(descriptor_); }

  int descriptor() const override { return descriptor_; }
  void Unpin() override { CloseDescriptor(descriptor_.exchange(kUnpinned)); }
  void ShareWholeFileLocks() override { shares_whole_ = true; }
  void SetModes(FileModes modes) override { modes_ = modes; }
  Status PinIfExists();

  StatusOr<std::unique_ptr<File>> Open(const std::string& path,
                                       OpenMode mode) override;
  bool Exists(const std::string& path) override;
  StatusOr<std::vector<std::string>> List(const std::string& path) override;
  Status MakeDirs(const std::string& path) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Remove(const std::string& path) override;
  Status RemoveAll(const std::string& path) override;
  Status SyncDir(const std::string& path) override;
  StatusOr<uint64_t> FreeBytes(const std::string& path) override;

 private:
  static constexpr int kMissing = -1;
  static constexpr int kUnpinned = -2;

  // The result points into `path`.
  StatusOr<Location> Locate(const std::string& path);
  int OpenAt(Location at, int flags, InChild in_child = InChild::kUsable) const;
  int OpenFile(Location at, int flags) const;
  Status Unshare(const std::string& path, Location at);
  bool InheritsOwner(const std::string& path) const;
  bool IsOnRootDevice(Location at) const;

  std::atomic<FileModes> modes_;
  const std::optional<std::string> root_;
  const std::vector<std::string> stores_;   // if there is no root_
  std::atomic<int> descriptor_ = kMissing;  // of root_
  bool shares_whole_ = false;
};

Status PosixEnv::PinIfExists() {
  if (descriptor_ != kMissing) return Status::Ok();
  const std::string path = *root_ + "/";
  const Location at = {AT_FDCWD, path.c_str()};
  if (!IsDirectory(at)) return Status::Ok();
  int opened = OpenAt(at, O_RDONLY);
  if (opened < 0 && errno == EACCES) opened = OpenAt(at, O_PATH);
  if (opened < 0) return ErrnoError(Format("open {}", *root_), errno);
  int missing = kMissing;
  if (!descriptor_.compare_exchange_strong(missing, opened)) close(opened);
  return Status::Ok();
}

StatusOr<Location> PosixEnv::Locate(const std::string& path) {
  const Location plain = {AT_FDCWD, path.c_str()};
  if (!root_.has_value() || !path.starts_with(*root_)) return plain;
  const char* below = path.c_str() + root_->size();
  if (*below != '/' && *below != '\0') return plain;
  RETURN_IF_ERROR(PinIfExists());
  if (descriptor_ == kMissing) return plain;
  while (*below == '/') ++below;
  return Location{descriptor_, *below == '\0' ? "." : below};
}

int PosixEnv::OpenAt(Location at, int flags, InChild in_child) const {
  const auto create = [&] {
    return openat(at.directory, at.name, flags | O_CLOEXEC, modes_.load().file);
  };
  return NewDescriptor(std::cref(create), in_child);
}

int PosixEnv::OpenFile(Location at, int flags) const {
  // A file that the program opens through Env::Posix() is its own.
  const InChild in_child =
      root_.has_value() || FaultDomain::Current() != nullptr
          ? InChild::kPlaceholder
          : InChild::kUsable;
  return OpenAt(at, flags, in_child);
}

bool PosixEnv::InheritsOwner(const std::string& path) const {
  const auto contains = [&path](const std::string& store) {
    return path.size() > store.size() + 1 && path.starts_with(store) &&
           path[store.size()] == '/';
  };
  return (root_.has_value() ? contains(*root_)
                            : std::ranges::any_of(stores_, contains)) &&
         geteuid() == 0;
}

// Replaces a file that has other hard links by a copy, so that no write changes
// what the other names show. A file that a writer has locked must stay, because
// the lock would not exclude anyone from the copy.
Status PosixEnv::Unshare(const std::string& path, Location at) {
  struct stat info;
  if (!HasOtherLinks(at, &info)) return Status::Ok();
  const int descriptor = OpenFile(at, O_RDWR);
  if (descriptor < 0) return ErrnoError(Format("open {}", path), errno);
  const std::unique_ptr<File> shared = NewPosixFile(path, descriptor);
  RETURN_IF_ERROR(shared->LockAllowingReaders());
  // Another process may have replaced it before that lock was taken.
  if (!HasOtherLinks(at, &info)) return Status::Ok();
  const std::string temporary = path + ".tmp.private";
  if (Exists(temporary)) RETURN_IF_ERROR(Remove(temporary));
  ASSIGN_OR_RETURN(const Location temporary_at, Locate(temporary));
  const int copy = OpenFile(temporary_at, OpenFlags(OpenMode::kCreateNew));
  if (copy < 0) return ErrnoError(Format("open {}", temporary), errno);
  Status status = CopyFile(*shared, info, NewPosixFile(temporary, copy).get());
  if (status.ok()) status = Rename(temporary, path);
  if (status.ok()) return SyncDir(DirName(path));
  Remove(temporary).IgnoreError();
  return status;
}

StatusOr<std::unique_ptr<File>> PosixEnv::Open(const std::string& path,
                                               OpenMode mode) {
  ASSIGN_OR_RETURN(const Location at, Locate(path));
  if (mode == OpenMode::kReadOnly && IsDirectory(at)) {
    return ErrnoError(Format("open {}", path), EISDIR);
  }
  if (mode == OpenMode::kReadWrite || mode == OpenMode::kCreate) {
    if (const Status status = Unshare(path, at); !status.ok()) {
      return status.WithContext(Format(
          "{} has other hard links, and cannot be replaced by a copy", path));
    }
  }
  const int flags = OpenFlags(mode);
  const bool may_create = (flags & O_CREAT) != 0;
  const bool sets_mode = may_create && modes_.load().file != FileModes().file;
  const bool sets_owner = may_create && InheritsOwner(path);
  // Only O_EXCL tells whether the file is new.
  const int exclusive = sets_mode || sets_owner ? O_EXCL : 0;
  int descriptor = OpenFile(at, flags | exclusive);
  const bool created = descriptor >= 0;
  if (!created && exclusive != 0 && errno == EEXIST) {
    descriptor = OpenFile(at, flags);
  }
  // This fails only on a file system without modes.
  if (created && sets_mode) fchmod(descriptor, modes_.load().file);
  if (descriptor < 0) return ErrnoError(Format("open {}", path), errno);
  try {
    if (created && sets_owner) InheritOwner(at.directory, at.name);
    return NewPosixFile(path, descriptor, shares_whole_);
  } catch (const std::bad_alloc&) {
    CloseDescriptor(descriptor);
    throw;
  }
}

bool PosixEnv::Exists(const std::string& path) {
  const StatusOr<Location> at = Locate(path);
  // Not faccessat, which needs a system call that old seccomp filters deny.
  struct stat info;
  if (!at.ok()) return stat(path.c_str(), &info) == 0;
  return fstatat(at->directory, at->name, &info, 0) == 0;
}

StatusOr<std::vector<std::string>> PosixEnv::List(const std::string& path) {
  ASSIGN_OR_RETURN(const Location at, Locate(path));
  const int descriptor = OpenAt(at, O_RDONLY | O_DIRECTORY);
  if (descriptor < 0) return ErrnoError(Format("list {}", path), errno);
  std::unique_ptr<DIR, int (*)(DIR*)> dir(fdopendir(descriptor), closedir);
  if (dir == nullptr) {
    close(descriptor);
    return ErrnoError(Format("list {}", path), ENOMEM);
  }
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = readdir(dir.get())) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
    errno = 0;
  }
  if (errno != 0) return ErrnoError(Format("list {}", path), errno);
  std::sort(names.begin(), names.end());
  return names;
}

Status PosixEnv::MakeDirs(const std::string& path) {
  ASSIGN_OR_RETURN(Location at, Locate(path));
  if (IsDirectory(at)) return Status::Ok();
  const std::string parent = DirName(path);
  if (parent != path) RETURN_IF_ERROR(MakeDirs(parent));
  ASSIGN_OR_RETURN(at, Locate(path));  // the parent may be the root
  const FaultDomain::Effect effect;
  if (effect.refused()) return AbandonedError();
  struct stat info;
  if (mkdirat(at.directory, at.name, modes_.load().directory) != 0) {
    // Another process may have been faster; its directory will do.
    const int error = errno;
    if (!IsDirectory(at))
      return AsWriteError(ErrnoError(Format("mkdir {}", path), error));
  } else {
    if (modes_.load().directory != FileModes().directory &&
        fstatat(at.directory, at.name, &info, 0) == 0) {
      // This fails only on a file system without modes.
      std::ignore =
          fchmodat(at.directory, at.name,
                   modes_.load().directory | (info.st_mode & S_ISGID), 0);
    }
    if (InheritsOwner(path)) InheritOwner(at.directory, at.name);
  }
  Status synced = SyncDir(parent);
  // The next attempt would assume that an existing directory is durable.
  if (IsShortage(synced)) unlinkat(at.directory, at.name, AT_REMOVEDIR);
  return synced;
}

Status PosixEnv::Rename(const std::string& from, const std::string& to) {
  ASSIGN_OR_RETURN(const Location source, Locate(from));
  ASSIGN_OR_RETURN(const Location target, Locate(to));
  const FaultDomain::Effect effect;
  if (effect.refused()) return AbandonedError();
  if (renameat(source.directory, source.name, target.directory, target.name) ==
      0) {
    return Status::Ok();
  }
  return AsWriteError(ErrnoError(Format("rename {} to {}", from, to), errno));
}

Status PosixEnv::Remove(const std::string& path) {
  ASSIGN_OR_RETURN(const Location at, Locate(path));
  const FaultDomain::Effect effect;
  if (effect.refused()) return AbandonedError();
  if (unlinkat(at.directory, at.name, 0) == 0 ||
      (errno == EISDIR && unlinkat(at.directory, at.name, AT_REMOVEDIR) == 0)) {
    return Status::Ok();
  }
  return AsWriteError(ErrnoError(Format("remove {}", path), errno));
}

Status PosixEnv::RemoveAll(const std::string& path) {
  ASSIGN_OR_RETURN(const Location at, Locate(path));
  struct stat info;
  if (fstatat(at.directory, at.name, &info, AT_SYMLINK_NOFOLLOW) != 0) {
    return errno == ENOENT ? Status::Ok()
                           : ErrnoError(Format("remove {}", path), errno);
  }
  if (S_ISDIR(info.st_mode)) {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, List(path));
    for (const std::string& name : names) {
      RETURN_IF_ERROR(RemoveAll(JoinPath(path, name)));
    }
  }
  const Status removed = Remove(path);
  return removed.code() == Code::kNotFound ? Status::Ok() : removed;
}

bool PosixEnv::IsOnRootDevice(Location at) const {
  struct stat root;
  struct stat directory;
  return fstat(descriptor_, &root) == 0 &&
         fstatat(at.directory, at.name, &directory, 0) == 0 &&
         root.st_dev == directory.st_dev;
}

Status PosixEnv::SyncDir(const std::string& path) {
  ASSIGN_OR_RETURN(const Location at, Locate(path));
  const int descriptor = OpenAt(at, O_RDONLY | O_DIRECTORY);
  int error = errno;
  if (descriptor < 0) {
    // syncfs is slow, but a failed SyncDir would stop the store.
    const bool synced = (error == EMFILE || error == ENFILE) &&
                        IsOnRootDevice(at) && syncfs(descriptor_) == 0;
    return synced ? Status::Ok() : ErrnoError(Format("open {}", path), error);
  }
  do {
    error = fsync(descriptor) == 0 ? 0 : errno;
  } while (error == EINTR);
  close(descriptor);
  return error == 0 ? Status::Ok()
                    : AsWriteError(ErrnoError(Format("sync {}", path), error));
}

StatusOr<uint64_t> PosixEnv::FreeBytes(const std::string& path) {
  ASSIGN_OR_RETURN(const Location at, Locate(path));
  struct statvfs info;
  // There is no statvfsat. Only a link or a mount leads to another file system.
  const bool at_root = at.directory != AT_FDCWD && IsOnRootDevice(at);
  if ((at_root ? fstatvfs(descriptor_, &info) : statvfs(path.c_str(), &info)) !=
      0) {
    return ErrnoError(Format("statvfs {}", path), errno);
  }
  // A file system without a size, such as ramfs, reports no blocks at all.
  if (info.f_blocks == 0) return Env::FreeBytes(path);
  return uint64_t{info.f_bavail} * info.f_frsize;
}

}  // namespace

StatusOr<std::string> AbsolutePath(const Env* env, const std::string& path) {
  if (!IsPosixEnv(env) || path.empty() || path.front() == '/') return path;
  const std::unique_ptr<char, void (*)(void*)> current(getcwd(nullptr, 0),
                                                       std::free);
  if (current == nullptr) {
    return ErrnoError(Format("find the working directory for {}", path), errno);
  }
  return JoinPath(current.get(), path);
}

Env* Env::Posix() {
  // Never destroyed: threads may still use it when the program exits.
  alignas(PosixEnv) static char storage[sizeof(PosixEnv)];
  static Env* const env = new (storage) PosixEnv;
  return env;
}

std::unique_ptr<Env> NewPosixEnv(FileModes modes) {
  return std::make_unique<PosixEnv>(modes);
}

std::unique_ptr<Env> NewStoreEnv(const std::vector<std::string>& directories) {
  std::vector<std::string> stores;
  for (const std::string& directory : directories) {
    if (!directory.empty()) stores.push_back(WithoutFinalSlash(directory));
  }
  return std::make_unique<PosixEnv>(FileModes(), std::nullopt,
                                    std::move(stores));
}

StatusOr<std::unique_ptr<DirectoryEnv>> PinDirectory(const std::string& path,
                                                     FileModes modes,
                                                     bool create) {
  auto env = std::make_unique<PosixEnv>(modes, WithoutFinalSlash(path));
  if (create) RETURN_IF_ERROR(env->MakeDirs(path));
  RETURN_IF_ERROR(env->PinIfExists());
  return env;
}

std::string_view NetworkFileSystemName(uint32_t type) {
  switch (type) {
    case 0x6969:
      return "NFS";
    case 0x517b:
    case 0xfe534d42:
    case 0xff534d42:
      return "SMB";
    default:
      return "";
  }
}

std::string_view NetworkFileSystemOf(const Env* env, const std::string& path) {
  struct statfs info = {};
  if (!IsPosixEnv(env) || statfs(path.c_str(), &info) != 0) return "";
  return NetworkFileSystemName(static_cast<uint32_t>(info.f_type));
}

// By its table of virtual functions, as in PosixDescriptor.
bool IsPosixEnv(const Env* env) {
  const void* const given = env;
  const void* const known = Env::Posix();
  return env != nullptr && std::memcmp(given, known, sizeof(void*)) == 0;
}

}  // namespace strata
