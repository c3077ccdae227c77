#include "node/limits/space/disk_reserve.h"

#include <algorithm>
#include <utility>

#include "node/common/layout.h"

namespace strata::node {
namespace {

constexpr int64_t kLogOnlyUnits = 2;
// A file system may refuse a write with this much left, for its own metadata.
constexpr int64_t kUnusableUnits = 8;

}  // namespace

DiskReserve::DiskReserve(Options options)
    : options_(std::move(options)),
      path_(JoinPath(options_.directory, layout::kReserve)) {
  auto file = options_.env->Open(path_, OpenMode::kReadWrite);
  if (!file.ok()) return;
  file_ = *std::move(file);
  const StatusOr<uint64_t> size = file_->Size();
  if (size.ok()) held_ = static_cast<int64_t>(*size);
  low_ = true;
}

int64_t DiskReserve::FreeAt(const std::string& directory) const {
  const StatusOr<uint64_t> free = options_.env->FreeBytes(directory);
  if (!free.ok()) return kPlenty;
  return static_cast<int64_t>(std::min<uint64_t>(*free, kPlenty));
}

bool DiskReserve::MayPreallocate(uint64_t bytes) {
  if (low()) return false;
  if (FreeLogBytes() > static_cast<int64_t>(bytes)) return true;
  BeginLow();
  return false;
}

void DiskReserve::SetSpareRemover(std::function<void()> remove) {
  const MutexLock lock(&mutex_);
  remove_spare_ = std::move(remove);
}

void DiskReserve::BeginLow() {
  const MutexLock lock(&mutex_);
  MakeLow();
}

// Returns false if space was low already.
bool DiskReserve::MakeLow() {
  if (low_.exchange(true)) return false;
  options_.logger->Warn(
      "disk space is low; retaining less of the log and reserving space for "
      "recovery",
      {{"directory", options_.directory}});
  if (remove_spare_ != nullptr) remove_spare_();
  has_spare_ = false;
  options_.became_low();
  return true;
}

void DiskReserve::EndLow() {
  const MutexLock lock(&mutex_);
  overstated_ = false;
  low_ = false;
  options_.logger->Info("disk space is no longer low",
                        {{"directory", options_.directory}});
}

bool DiskReserve::FreeForLog(uint64_t bytes) {
  return Free(static_cast<int64_t>(bytes), FreeLogBytes(), /*keep=*/0);
}

bool DiskReserve::FreeForData(uint64_t bytes) {
  return Free(static_cast<int64_t>(bytes), FreeBytes(),
              kLogOnlyUnits * options_.unit_bytes);
}

bool DiskReserve::Free(int64_t bytes, int64_t reported_free, int64_t keep) {
  const MutexLock lock(&mutex_);
  if (reported_free > bytes + kUnusableUnits * options_.unit_bytes) {
    overstated_ = true;
  }
  if (MakeLow()) return true;
  return held_ > keep && Truncate(std::max(keep, held_ - options_.unit_bytes));
}

bool DiskReserve::Truncate(int64_t bytes) {
  if (!file_->Resize(static_cast<uint64_t>(bytes)).ok()) return false;
  held_ = bytes;
  return true;
}

void DiskReserve::Hold(int64_t bytes) {
  const MutexLock lock(&mutex_);
  if (bytes > held_) return Grow(bytes);
  if (file_ == nullptr) return;
  if (bytes > 0) {
    if (bytes < held_) Truncate(bytes);
  } else if (Truncate(0)) {
    file_.reset();
    options_.env->Remove(path_).IgnoreError();  // it is empty
  }
}

void DiskReserve::Grow(int64_t bytes) {
  if (file_ == nullptr) {
    auto file = options_.env->Open(path_, OpenMode::kCreate);
    if (!file.ok()) return;
    file_ = *std::move(file);
  }
  // Halves the step after each failure, to get most of what is free.
  for (int64_t step = bytes - held_; held_ < bytes;) {
    const int64_t size = std::min(bytes, held_ + step);
    if (file_->Allocate(static_cast<uint64_t>(size)).ok()) {
      held_ = size;
      continue;
    }
    Truncate(held_);  // a failed allocation may keep some blocks
    step /= 2;
    if (step < options_.unit_bytes) return;
  }
}

}  // namespace strata::node
