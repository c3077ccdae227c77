#include "base/posix/posix_lock.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdio>
#include <fstream>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/host/descriptors.h"

namespace strata {

namespace {

// Mark n locks the byte at kFirstMarkByte + 2 * n. The gaps keep the kernel
// from merging the locks of adjacent marks.
constexpr off_t kFirstMarkByte = off_t{1} << 62;
constexpr uint64_t kMarkLimit = uint64_t{1} << 60;
constexpr off_t kMarksEnd = kFirstMarkByte + 2 * off_t{kMarkLimit};

std::vector<std::string> Entries(const std::string& directory) {
  std::vector<std::string> names;
  std::unique_ptr<DIR, int (*)(DIR*)> dir(opendir(directory.c_str()), closedir);
  if (dir == nullptr) return names;
  while (const dirent* entry = readdir(dir.get())) {
    if (std::isdigit(static_cast<unsigned char>(entry->d_name[0])) != 0) {
      names.emplace_back(entry->d_name);
    }
  }
  return names;
}

// The line of /proc/locks and /proc/PID/fdinfo/FD that belongs to this inode:
//   1: FLOCK  ADVISORY  WRITE 4711 fe:00:1234 0 EOF
std::string InodeInLocks(const struct stat& file) {
  char text[64];
  std::snprintf(text, sizeof text, " %02x:%02x:%lu ", major(file.st_dev),
                minor(file.st_dev), static_cast<unsigned long>(file.st_ino));
  return text;
}

// Whether an open file of a process, as /proc shows it, has a lock on the
// inode.
bool HoldsLock(const std::string& fdinfo, const std::string& inode) {
  std::ifstream lines(fdinfo);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("lock:") && line.contains(inode)) {
      return true;
    }
  }
  return false;
}

// The process that holds a lock on `inode`. /proc/locks has no process for an
// open-file-description lock, so each process's open files are examined; those
// of other users are hidden from all but root.
std::optional<std::string> FindHolder(const std::string& inode) {
  for (const std::string& process : Entries("/proc")) {
    const std::string fdinfo = "/proc/" + process + "/fdinfo";
    for (const std::string& descriptor : Entries(fdinfo)) {
      if (HoldsLock(fdinfo + "/" + descriptor, inode)) return process;
    }
  }
  return std::nullopt;
}

Status HeldError(int descriptor, const std::string& path) {
  const StandardDescriptorGuard guard;
  struct stat file;
  std::optional<std::string> holder;
  if (fstat(descriptor, &file) == 0) {
    // A lock from byte 0 on comes first: a read mark is seldom the conflict.
    holder = FindHolder(InodeInLocks(file) + "0 ");
    if (!holder) holder = FindHolder(InodeInLocks(file));
  }
  if (!holder)
    return UnavailableError(Format("lock {}: held by another", path))
        .WithReason(Reason::kLockHeld);
  std::string name;
  std::ifstream comm("/proc/" + *holder + "/comm");
  std::getline(comm, name);
  return UnavailableError(
             Format("lock {}: held by process {} ({})", path, *holder, name))
      .WithReason(Reason::kLockHeld);
}

// flock(2).
int LockWhole(int descriptor, bool writable) {
  while (flock(descriptor, (writable ? LOCK_EX : LOCK_SH) | LOCK_NB) != 0) {
    if (errno != EINTR) return errno;
  }
  return 0;
}

// A `length` of 0 has no end.
struct flock ByteRange(bool writable, off_t start, off_t length) {
  struct flock range = {};
  range.l_type = writable ? F_WRLCK : F_RDLCK;
  range.l_whence = SEEK_SET;
  range.l_start = start;
  range.l_len = length;
  return range;
}

// Takes an open-file-description lock.
int LockRange(int descriptor, struct flock range) {
  while (fcntl(descriptor, F_OFD_SETLK, &range) != 0) {
    if (errno != EINTR) return errno;
  }
  return 0;
}

Status LockResult(int error, int descriptor, const std::string& path) {
  if (error == 0) return Status::Ok();
  if (error == EWOULDBLOCK || error == EACCES) {
    return HeldError(descriptor, path);
  }
  return ErrnoError(Format("lock {}", path), error);
}

Status LockFirstBytes(int descriptor, const std::string& path, off_t length,
                      bool shares_whole = false) {
  const bool writable = (fcntl(descriptor, F_GETFL) & O_ACCMODE) != O_RDONLY;
  int error = LockWhole(descriptor, writable && !shares_whole);
  if (error == 0) {
    error = LockRange(descriptor, ByteRange(writable, 0, length));
    // Half a lock would keep others out for nothing.
    if (error != 0) flock(descriptor, LOCK_UN);
  }
  return LockResult(error, descriptor, path);
}

}  // namespace

Status LockDescriptor(int descriptor, const std::string& path) {
  return LockFirstBytes(descriptor, path, /*length=*/0);
}

Status LockWholeDescriptor(int descriptor, const std::string& path,
                           bool exclusive) {
  return LockResult(LockWhole(descriptor, exclusive), descriptor, path);
}

Status LockDescriptorAllowingReaders(int descriptor, const std::string& path,
                                     bool shares_whole) {
  return LockFirstBytes(descriptor, path, kFirstMarkByte, shares_whole);
}

Status AddDescriptorMark(int descriptor, const std::string& path,
                         uint64_t mark) {
  if (mark >= kMarkLimit) {
    return InvalidArgumentError(
        Format("lock {}: read mark {} is too large", path, mark));
  }
  const off_t byte = kFirstMarkByte + 2 * static_cast<off_t>(mark);
  return LockResult(
      LockRange(descriptor, ByteRange(/*writable=*/false, byte, 1)), descriptor,
      path);
}

// The kernel reports any one lock in a range, so both sides of it are searched.
StatusOr<std::vector<uint64_t>> ListDescriptorMarks(int descriptor,
                                                    const std::string& path) {
  std::vector<uint64_t> marks;
  std::vector<std::pair<off_t, off_t>> ranges = {{kFirstMarkByte, kMarksEnd}};
  while (!ranges.empty()) {
    const auto [begin, end] = ranges.back();
    ranges.pop_back();
    if (begin >= end) continue;
    struct flock found = ByteRange(/*writable=*/true, begin, end - begin);
    if (fcntl(descriptor, F_OFD_GETLK, &found) != 0) {
      return ErrnoError(Format("list the locks of {}", path), errno);
    }
    if (found.l_type == F_UNLCK) continue;
    if (found.l_len == 1) {
      marks.push_back(static_cast<uint64_t>(found.l_start - kFirstMarkByte) /
                      2);
    }
    ranges.emplace_back(begin, found.l_start);
    if (found.l_len > 0 && found.l_len < end - found.l_start) {
      ranges.emplace_back(found.l_start + found.l_len, end);
    }
  }
  std::sort(marks.begin(), marks.end());
  return marks;
}

StatusOr<bool> DescriptorHasWriter(int descriptor, const std::string& path) {
  struct flock found = ByteRange(/*writable=*/false, 0, 1);
  if (fcntl(descriptor, F_OFD_GETLK, &found) != 0) {
    return ErrnoError(Format("list the locks of {}", path), errno);
  }
  return found.l_type != F_UNLCK;
}

}  // namespace strata
