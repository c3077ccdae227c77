#include "base/posix/posix_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <optional>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/host/fault_domain.h"
#include "base/posix/madvise.h"
#include "base/posix/mapping_faults.h"
#include "base/posix/posix_lock.h"
#include "base/shortage.h"

namespace strata {

namespace {

class PosixMapping : public Mapping {
 public:
  PosixMapping(char* data, size_t size, const std::string& path,
               bool zero_on_fault)
      : data_(data),
        size_(size),
        path_(path),
        guard_(std::in_place, data, size, path, zero_on_fault) {}
  ~PosixMapping() override {
    guard_.reset();
    munmap(data_, size_);
  }

  const char* data() const override { return data_; }
  size_t size() const override { return size_; }

  void Prefetch(size_t offset, size_t bytes) const override {
    // Linux caps a request at the disk's read-ahead size; this is the default.
    constexpr size_t kRequestBytes = 128 << 10;
    const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
    const size_t end = std::min(size_, offset + bytes);
    for (size_t at = offset / page * page; at < end; at += kRequestBytes) {
      madvise(data_ + at, std::min(kRequestBytes, end - at), MADV_WILLNEED);
    }
  }

  // Linux charges the whole range to the limit, even beyond the file's end.
  Status LockFirst(size_t bytes) const override {
    const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
    const size_t end = std::min(size_, (bytes + page - 1) / page * page);
    if (end < size_) munlock(data_ + end, size_ - end);
    if (end == 0 || mlock2(data_, end, MLOCK_ONFAULT) == 0) return Status::Ok();
    const int error = errno;
    Status failure =
        ErrnoError(Format("lock {} bytes of {} in memory", end, path_), error);
    if (error != ENOMEM && error != EPERM && error != EAGAIN) return failure;
    return ShortageError(failure.message())
        .WithHint(
            "raise the limit on locked memory (ulimit -l, or systemd's "
            "LimitMEMLOCK), or turn mlock off");
  }

 private:
  char* const data_;
  const size_t size_;
  const std::string path_;
  std::optional<MappingGuard> guard_;
};

// Faults in the first `size` bytes of a mapping. Touches each page if the
// kernel lacks MADV_POPULATE_READ (before 5.14).
Status Populate(const std::string& path, char* data, size_t size) {
  if (size == 0 || madvise(data, size, MADV_POPULATE_READ) == 0) {
    return Status::Ok();
  }
  if (errno != EINVAL) return ErrnoError(Format("populate {}", path), errno);
  const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  for (size_t i = 0; i < size; i += page) {
    static_cast<void>(*static_cast<volatile char*>(data + i));
  }
  return Status::Ok();
}

class PosixFile final : public File {
 public:
  PosixFile(std::string path, int descriptor, bool shares_whole = false)
      : path_(std::move(path)),
        descriptor_(descriptor),
        shares_whole_(shares_whole) {}
  // Errors of close are ignored: nothing is promised about unsynced data.
  ~PosixFile() override {
    // A forked child shares the lock. It must neither keep it after the owner
    // has closed the file, nor release it for the owner.
    if (lock_owner_ != 0 && lock_owner_ == getpid()) {
      UnlockDescriptor(descriptor_);
    }
    CloseDescriptor(descriptor_);
  }

  Status ReadAt(uint64_t offset, size_t size, char* out) const override;
  Status WriteAt(uint64_t offset, std::string_view data) override;
  Status Resize(uint64_t size) override;
  Status Allocate(uint64_t size) override;
  Status Sync() override;
  void StartWriteback() override {
    sync_file_range(descriptor_, 0, /*count=*/0, SYNC_FILE_RANGE_WRITE);
  }
  void DropCache(uint64_t offset) override {
    posix_fadvise(descriptor_, static_cast<off_t>(offset), /*len=*/0,
                  POSIX_FADV_DONTNEED);
  }
  StatusOr<uint64_t> Size() const override;
  StatusOr<std::unique_ptr<Mapping>> Map(size_t size,
                                         const MapOptions& options) override;
  Status Lock() override { return OwnLock(LockDescriptor(descriptor_, path_)); }
  Status LockAllowingReaders() override {
    return OwnLock(
        LockDescriptorAllowingReaders(descriptor_, path_, shares_whole_));
  }
  Status AddReadMark(uint64_t mark) override {
    return AddDescriptorMark(descriptor_, path_, mark);
  }
  StatusOr<std::vector<uint64_t>> ReadMarks() const override {
    return ListDescriptorMarks(descriptor_, path_);
  }
  StatusOr<bool> HasWriter() const override {
    return DescriptorHasWriter(descriptor_, path_);
  }
  bool IsLastReference() const override;
  const std::string& path() const override { return path_; }
  int descriptor() const { return descriptor_; }

 private:
  std::string What(const char* operation, uint64_t offset) const {
    return Format("{} {} offset {}", operation, path_, offset);
  }
  std::string What(const char* operation) const {
    return Format("{} {}", operation, path_);
  }
  Status AppendZeros(uint64_t size);
  Status OwnLock(Status locked) {
    if (locked.ok()) lock_owner_ = getpid();
    return locked;
  }

  const std::string path_;
  const int descriptor_;
  const bool shares_whole_;
  std::atomic<pid_t> lock_owner_ = 0;  // 0: not locked
};

Status PosixFile::ReadAt(uint64_t offset, size_t size, char* out) const {
  size_t done = 0;
  while (done < size) {
    const ssize_t n = pread(descriptor_, out + done, size - done,
                            static_cast<off_t>(offset + done));
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return ErrnoError(What("read", offset + done), errno);
    if (n == 0) {
      return OutOfRangeError(
          Format("{}: end of file", What("read", offset + done)));
    }
    done += static_cast<size_t>(n);
  }
  return Status::Ok();
}

Status PosixFile::WriteAt(uint64_t offset, std::string_view data) {
  const FaultDomain::Effect effect;
  if (effect.refused()) return AbandonedError();
  size_t done = 0;
  while (done < data.size()) {
    const ssize_t n =
        pwrite(descriptor_, data.data() + done, data.size() - done,
               static_cast<off_t>(offset + done));
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) {
      return AsWriteError(
          ErrnoError(What("write", offset + done), n < 0 ? errno : ENOSPC));
    }
    done += static_cast<size_t>(n);
  }
  return Status::Ok();
}

Status PosixFile::Resize(uint64_t size) {
  const FaultDomain::Effect effect;
  if (effect.refused()) return AbandonedError();
  while (ftruncate(descriptor_, static_cast<off_t>(size)) != 0) {
    if (errno != EINTR)
      return AsWriteError(ErrnoError(What("resize", size), errno));
  }
  return Status::Ok();
}

Status PosixFile::Allocate(uint64_t size) {
  const FaultDomain::Effect effect;
  if (effect.refused()) return AbandonedError();
  if (size == 0) return Status::Ok();
  while (fallocate(descriptor_, 0, 0, static_cast<off_t>(size)) != 0) {
    if (errno == EOPNOTSUPP) return AppendZeros(size);
    if (errno != EINTR)
      return AsWriteError(ErrnoError(What("allocate", size), errno));
  }
  return Status::Ok();
}

// For a file system without fallocate. Holes before the end stay holes.
Status PosixFile::AppendZeros(uint64_t size) {
  ASSIGN_OR_RETURN(uint64_t end, Size());
  const std::vector<char> zeros(1 << 20);
  while (end < size) {
    const size_t n = std::min<uint64_t>(zeros.size(), size - end);
    RETURN_IF_ERROR(WriteAt(end, std::string_view(zeros.data(), n)));
    end += n;
  }
  return Status::Ok();
}

Status PosixFile::Sync() {
  const FaultDomain::Effect effect;
  if (effect.refused()) return AbandonedError();
  while (fdatasync(descriptor_) != 0) {
    if (errno != EINTR) return AsWriteError(ErrnoError(What("sync"), errno));
  }
  return Status::Ok();
}

StatusOr<uint64_t> PosixFile::Size() const {
  struct stat info;
  if (fstat(descriptor_, &info) != 0) return ErrnoError(What("stat"), errno);
  return static_cast<uint64_t>(info.st_size);
}

// Linux grants a write lease only on a file that is not open elsewhere. An open
// during the lease raises a signal, so pick SIGURG, which kills no process.
bool PosixFile::IsLastReference() const {
  struct stat info;
  return fstat(descriptor_, &info) == 0 && info.st_nlink == 0 &&
         fcntl(descriptor_, F_SETSIG, SIGURG) == 0 &&
         fcntl(descriptor_, F_SETLEASE, F_WRLCK) == 0 &&
         fcntl(descriptor_, F_SETLEASE, F_UNLCK) == 0;
}

StatusOr<std::unique_ptr<Mapping>> PosixFile::Map(size_t size,
                                                  const MapOptions& options) {
  if (size == 0)
    return InvalidArgumentError(Format("{}: the size is zero", What("map")));
  void* memory = MapFile(descriptor_, size, PROT_READ, 0);
  if (memory == MAP_FAILED) return ErrnoError(What("map", size), errno);
  auto* data = static_cast<char*>(memory);
  auto mapping =
      std::make_unique<PosixMapping>(data, size, path_, options.zero_on_fault);
  if (options.populate || options.lock) {
    ASSIGN_OR_RETURN(const uint64_t end, Size());
    if (options.lock) RETURN_IF_ERROR(mapping->LockFirst(end));
    RETURN_IF_ERROR(Populate(path_, data, std::min<uint64_t>(size, end)));
  }
  // MADV_RANDOM turns off read-ahead, so it is set last. Otherwise Populate
  // would wait for the disk once for each page.
  if (options.random && madvise(data, size, MADV_RANDOM) != 0) {
    return ErrnoError(What("madvise"), errno);
  }
  return mapping;
}

}  // namespace

std::unique_ptr<File> NewPosixFile(std::string path, int descriptor,
                                   bool shares_whole) {
  return std::make_unique<PosixFile>(std::move(path), descriptor, shares_whole);
}

// File is public, and a program may pass its own subclass. dynamic_cast would
// crash on one that was compiled with -fno-rtti, and a new virtual method would
// be missing from one that was compiled against an earlier release. So this
// compares the pointer to the table of virtual functions, which the C++ ABI of
// all supported platforms puts first in an object. PosixFile is final, so equal
// pointers mean that type.
std::optional<int> PosixDescriptor(const File& file) {
  const PosixFile model("", -1);
  const void* const given = &file;
  const void* const known = static_cast<const File*>(&model);
  if (std::memcmp(given, known, sizeof(void*)) != 0) return std::nullopt;
  return static_cast<const PosixFile&>(file).descriptor();
}

}  // namespace strata
