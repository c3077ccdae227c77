#include "base/posix/shared_file.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cerrno>

#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/posix/posix_file.h"
#include "base/posix/posix_lock.h"

namespace strata {
namespace {

// The kernel does not report who holds an open-file-description lock. So each
// lock has this many bytes, and a process locks as many as its ID says.
constexpr off_t kBytesPerLock = off_t{1} << 24;

struct flock NumberedLock(int16_t type, uint32_t lock, off_t length) {
  struct flock range = {};
  range.l_type = type;
  range.l_whence = SEEK_SET;
  range.l_start = lock * kBytesPerLock;
  range.l_len = length;
  return range;
}

// Old seccomp filters answer faccessat2 with EPERM, and libc then does not fall
// back to the older system call.
bool MayWriteTo(int directory) {
  return faccessat(directory, ".", W_OK, AT_EACCESS) == 0 ||
         (errno == EPERM && syscall(SYS_faccessat, directory, ".", W_OK) == 0);
}

// On a full Btrfs, a store into a mapping raises SIGBUS unless the file is
// overwritten in place. Only an empty file accepts that flag.
void TurnOffCopyOnWrite(int descriptor) {
  struct statfs info = {};
  int flags = 0;
  if (fstatfs(descriptor, &info) == 0 && info.f_type == BTRFS_SUPER_MAGIC &&
      ioctl(descriptor, FS_IOC_GETFLAGS, &flags) == 0) {
    flags |= FS_NOCOW_FL;
    ioctl(descriptor, FS_IOC_SETFLAGS, &flags);
  }
}

}  // namespace

StatusOr<std::unique_ptr<SharedFile>> SharedFile::Open(DirectoryEnv* env,
                                                       const std::string& path,
                                                       OpenMode mode) {
  if (!MayWriteTo(env->descriptor())) {
    return ErrnoError(Format("write to the store of {}", path), errno);
  }
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, env->Open(path, mode));
  return std::unique_ptr<SharedFile>(new SharedFile(std::move(file)));
}

SharedFile::SharedFile(std::unique_ptr<File> file)
    : file_(std::move(file)), descriptor_(*PosixDescriptor(*file_)) {}

SharedFile::~SharedFile() {
  guard_.reset();
  if (memory_ != nullptr) munmap(memory_, size_);
  // A child that was just forked may still have the descriptor.
  UnlockDescriptor(descriptor_);
}

StatusOr<void*> SharedFile::Map(size_t size) {
  // Otherwise Allocate might write zeros where another process already works.
  ASSIGN_OR_RETURN(const uint64_t found, file_->Size());
  if (found == 0) TurnOffCopyOnWrite(descriptor_);
  if (found < size) RETURN_IF_ERROR(file_->Resize(size));
  RETURN_IF_ERROR(file_->Allocate(size));
  void* const memory = MapFile(descriptor_, size, PROT_READ | PROT_WRITE, 0);
  if (memory == MAP_FAILED)
    return ErrnoError(Format("map {}", file_->path()), errno);
  memory_ = memory;
  size_ = size;
  guard_.emplace(static_cast<char*>(memory), size, file_->path(),
                 /*zero_on_fault=*/false);
  return memory;
}

StatusOr<bool> SharedFile::TryLock(uint32_t lock) {
  struct flock range = NumberedLock(F_WRLCK, lock, getpid());
  if (fcntl(descriptor_, F_OFD_SETLK, &range) == 0) return true;
  if (errno == EAGAIN || errno == EACCES || errno == EINTR) return false;
  return ErrnoError(Format("lock {}", file_->path()), errno);
}

void SharedFile::Unlock(uint32_t lock) {
  struct flock range = NumberedLock(F_UNLCK, lock, kBytesPerLock);
  fcntl(descriptor_, F_OFD_SETLK, &range);
}

StatusOr<int> SharedFile::Holder(uint32_t first_lock, uint32_t count) const {
  struct flock range = NumberedLock(F_WRLCK, first_lock, count * kBytesPerLock);
  if (fcntl(descriptor_, F_OFD_GETLK, &range) != 0) {
    return ErrnoError(Format("list the locks of {}", file_->path()), errno);
  }
  return range.l_type == F_UNLCK ? 0 : static_cast<int>(range.l_len);
}

Status SharedFile::LockWhole(bool exclusive) {
  return LockWholeDescriptor(descriptor_, file_->path(), exclusive);
}

}  // namespace strata
