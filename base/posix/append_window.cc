#include "base/posix/append_window.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "base/host/descriptors.h"
#include "base/posix/madvise.h"
#include "base/posix/posix_file.h"

namespace strata {
namespace {

constexpr uint64_t kWindowBytes = 2 << 20;
// This much is made dirty at a time, so a sync may write it in vain.
constexpr uint64_t kStepBytes = 32 << 10;
constexpr uint64_t kWritebackBytes = 512 << 10;
constexpr uint64_t kLongStepBytes = 256 << 10;
// Never changed. A constant would take its size in the program's file.
std::array<char, kLongStepBytes + AppendWindow::kMaxBytes> window_zeros;

}  // namespace

// Not XFS, where a plain `cp` can share the blocks of an open file, and not
// overlayfs, which hides the file system below it.
bool OverwritesInPlace(int descriptor) {
  struct statfs info = {};
  return fstatfs(descriptor, &info) == 0 &&
         (info.f_type == EXT4_SUPER_MAGIC || info.f_type == TMPFS_MAGIC);
}

std::unique_ptr<AppendWindow> AppendWindow::Of(File* file, bool map_anywhere) {
  const std::optional<int> descriptor = PosixDescriptor(*file);
  if (!descriptor.has_value()) return nullptr;
  return std::unique_ptr<AppendWindow>(new AppendWindow(
      file, *descriptor, map_anywhere || OverwritesInPlace(*descriptor)));
}

// Writing zeros creates the pages faster than faults do. Populating them
// returns an error where a store would raise SIGBUS; it needs Linux 5.14.
bool AppendWindow::Advance(uint64_t offset, uint64_t bytes,
                           uint64_t file_bytes) {
  if (!may_map_ || failed_ || offset + bytes > file_bytes) return false;
  const auto page = static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  const uint64_t first = offset / page * page;
  const uint64_t zeros = std::max(offset, ready_);
  const uint64_t step = long_steps_ ? kLongStepBytes : kStepBytes;
  const uint64_t end =
      std::min(file_bytes, (offset + bytes + step - 1) / step * step);
  const bool mapped = data_ != nullptr && end <= begin_ + kWindowBytes;
  failed_ =
      !(mapped || Map(first)) ||
      !file_->WriteAt(zeros, {window_zeros.data(), end - zeros}).ok() ||
      madvise(data_ + (first - begin_), end - first, MADV_POPULATE_WRITE) != 0;
  ready_ = failed_ ? 0 : end;
  return !failed_;
}

char* AppendWindow::PrepareHead(uint64_t bytes) {
  const bool ready =
      may_map_ && Map(0) && madvise(data_, bytes, MADV_POPULATE_WRITE) == 0;
  return ready ? data_ : nullptr;
}

bool AppendWindow::Map(uint64_t begin) {
  Unmap();
  void* const memory =
      MapFile(descriptor_, kWindowBytes, PROT_READ | PROT_WRITE,
              static_cast<off_t>(begin));
  if (memory == MAP_FAILED) return false;
  data_ = static_cast<char*>(memory);
  begin_ = begin;
  guard_.emplace(data_, kWindowBytes, file_->path(), /*zero_on_fault=*/false);
  // Read-ahead would cache large units, which a store makes dirty as a whole.
  return madvise(data_, kWindowBytes, MADV_RANDOM) == 0;
}

void AppendWindow::Unmap() {
  if (data_ == nullptr) return;
  guard_.reset();
  munmap(data_, kWindowBytes);
  data_ = nullptr;
}

// The next sync reports a failure.
void AppendWindow::Written(uint64_t end) {
  const uint64_t finished = end / kWritebackBytes * kWritebackBytes;
  if (finished < written_back_ + kWritebackBytes) return;
  sync_file_range(descriptor_, static_cast<off_t>(written_back_),
                  static_cast<off_t>(finished - written_back_),
                  SYNC_FILE_RANGE_WRITE);
  written_back_ = finished;
}

}  // namespace strata
