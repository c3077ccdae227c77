#include "wal/zero_fill.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace strata::wal {
namespace {

// Small enough that syncing a piece does not delay a batch's sync for long.
constexpr uint64_t kPieceBytes = uint64_t{256} << 10;
// Zeros are written a block at a time. Linux may cache a larger write as one
// unit, and would then count all of it as written at each sync of the log.
constexpr uint64_t kBlockBytes = 4096;
// ZeroDemand decides again whenever the log reaches one of these counts.
constexpr uint64_t kWindowBytes = uint64_t{1} << 20;
constexpr uint64_t kWindowEntries = 512;
constexpr uint64_t kWindowSyncs = 128;
// About a second of a busy log's writes. Further ahead than this, zeros are
// written kSlowdown times slower.
constexpr uint64_t kSoonBytes = uint64_t{8} << 20;
constexpr int kSlowdown = 8;

Duration PauseFor(uint64_t bytes_per_second) {
  if (bytes_per_second == 0) return Duration(0);
  return Duration(kPieceBytes * 1'000'000'000 / bytes_per_second);
}

uint64_t RoundUp(uint64_t bytes) {
  return (bytes + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
}

}  // namespace

bool ZeroDemand::Update(uint64_t bytes, uint64_t syncs) {
  const bool large =
      bytes - bytes_ >= kWindowBytes || entries_ >= kWindowEntries;
  if (!large && syncs - syncs_ < kWindowSyncs) return false;
  bytes_ = bytes;
  syncs_ = syncs;
  entries_ = 0;
  return std::exchange(wanted_, !large) != !large;
}

ZeroFill::ZeroFill(std::unique_ptr<File> file, uint64_t begin, uint64_t end,
                   Loop* loop, uint64_t bytes_per_second)
    : loop_(loop),
      pause_(PauseFor(bytes_per_second)),
      zeros_(std::min(kBlockBytes, end), '\0'),
      file_(std::move(file)),
      end_(end),
      next_(RoundUp(begin)),
      claimed_(begin) {}

void ZeroFill::Start(bool paused) {
  MutexLock lock(&claim_mutex_);
  paused_ = paused;
  PostStep();
}

void ZeroFill::PostStep() {
  loop_->Post([self = shared_from_this()] { self->Step(); });
}

void ZeroFill::Extend(uint64_t end) {
  MutexLock lock(&claim_mutex_);
  end_ = std::max(end_, end);
  if (std::exchange(finished_, false)) PostStep();
}

void ZeroFill::SetPaused(bool paused) {
  MutexLock lock(&claim_mutex_);
  paused_ = paused;
  if (!paused && std::exchange(finished_, false)) PostStep();
}

void ZeroFill::Claim(uint64_t end) {
  MutexLock lock(&claim_mutex_);
  next_ = std::max(next_, RoundUp(end));
  claimed_ = std::max(claimed_, end);
}

void ZeroFill::Stop() {
  MutexLock lock(&step_mutex_);
  file_.reset();
}

Status ZeroFill::status() {
  MutexLock lock(&claim_mutex_);
  return status_;
}

void ZeroFill::Step() {
  {
    MutexLock lock(&step_mutex_);
    if (file_ == nullptr || !WritePiece()) return;
    if (Status synced = file_->Sync(); !synced.ok()) {
      MutexLock claim(&claim_mutex_);
      status_ = synced;
      return;
    }
  }
  loop_->After(Pause(), [self = shared_from_this()] { self->Step(); });
}

Duration ZeroFill::Pause() {
  MutexLock lock(&claim_mutex_);
  return next_ - claimed_ < kSoonBytes ? pause_ : kSlowdown * pause_;
}

// Holds the claim's lock, so that no record is written there concurrently.
bool ZeroFill::WritePiece() {
  MutexLock lock(&claim_mutex_);
  finished_ = paused_ || next_ >= end_;
  if (finished_ || !status_.ok()) return false;
  const uint64_t end = std::min(next_ + kPieceBytes, end_);
  while (next_ < end && status_.ok()) {
    const uint64_t bytes = std::min<uint64_t>(zeros_.size(), end - next_);
    status_ = file_->WriteAt(next_, std::string_view(zeros_).substr(0, bytes));
    next_ += bytes;
  }
  return status_.ok();
}

}  // namespace strata::wal
