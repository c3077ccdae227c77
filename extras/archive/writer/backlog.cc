#include "extras/archive/writer/backlog.h"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <iterator>
#include <utility>
#include <vector>

#include "extras/archive/format/filler.h"

namespace strata::archive {
namespace {

constexpr uint64_t kMaxChunkBytes = 256 << 10;
constexpr uint64_t kMaxReadBytes = 8 << 20;

// Empties `buffer`, and frees it if one large entry has made it grow.
void ClearBuffer(std::string* buffer) {
  if (buffer->capacity() > 4 * kMaxChunkBytes) std::string().swap(*buffer);
  buffer->clear();
}

}  // namespace

struct Backlog::Header {
  Point point = {};
  Time applied_at = {};
  CommitTime commit = {};
  uint32_t type = 0;
  uint32_t data_bytes = 0;
};

template <typename Visit>
bool Backlog::ForEach(const Chunk& chunk, const Visit& visit) {
  for (std::string_view rest = chunk.bytes; !rest.empty();) {
    Header header;
    std::memcpy(&header, rest.data(), sizeof header);
    if (!visit(header, rest.substr(sizeof header, header.data_bytes))) {
      return false;
    }
    rest.remove_prefix(sizeof header + header.data_bytes);
  }
  return true;
}

Backlog::Backlog(uint64_t max_bytes, const Loop* clock)
    : max_bytes_(max_bytes),
      chunk_bytes_(std::min(kMaxChunkBytes, max_bytes / 16)),
      clock_(clock) {}

// A shared log has no terms, so each of its entries is an epoch of its own.
Fingerprint Backlog::FingerprintOf(const node::AppliedPoint& point) const {
  if (shared_ids_ == nullptr) return {point.checksum, point.epoch};
  return {.epoch = shared_ids_->OfApplied(point.index)};
}

void Backlog::OnReset(const node::AppliedPoint& point) {
  OnBatchEnd();
  const Fingerprint fingerprint = FingerprintOf(point);
  const MutexLock lock(&mutex_);
  last_ = {{point.index, point.revision, clock_->WallNow()},
           point.term,
           fingerprint};
  reset_ = last_;
  if (!opened_) commit_clock_.Start(clock_->Now(), last_.position.time);
  if (!opened_) opened_ = last_;
  if (!waiting_since_) waiting_since_ = clock_->Now();
}

// A shared log may have nothing but renewals of leases for hours. They are
// empty here, and would prove no timeline.
void Backlog::OnApplied(const node::AppliedPoint& point, raft::EntryType type,
                        std::string_view data) {
  if (shared_ids_ == nullptr || !data.empty()) return Stage(point, type, data);
  Stage(point, type, Filler{.nonce = FingerprintOf(point).epoch}.Encode());
}

// The time of a batch lies between the commit of its entries and their replies.
void Backlog::Stage(const node::AppliedPoint& point, raft::EntryType type,
                    std::string_view data) {
  const bool fits = sizeof(Header) + data.size() <= max_bytes_;
  if (!fits || staged_.bytes.size() >= chunk_bytes_) OnBatchEnd();
  if (!in_batch_) {
    in_batch_ = true;
    staged_at_ = clock_->Now();
    staged_last_.position.time = clock_->WallNow();
    staged_.first = point.index;
    staged_commit_ = commit_clock_.Stamp(point.index, staged_at_,
                                         staged_last_.position.time);
  }
  staged_last_.position.index = staged_.last = point.index;
  staged_last_.position.revision = point.revision;
  staged_last_.term = point.term;
  staged_last_.fingerprint = FingerprintOf(point);
  if (type != raft::EntryType::kNormal) commit_clock_.OnMembershipChange();
  if (!fits) return OnBatchEnd();
  const Header header = {.point = staged_last_,
                         .applied_at = staged_at_,
                         .commit = staged_commit_,
                         .type = static_cast<uint32_t>(type),
                         .data_bytes = static_cast<uint32_t>(data.size())};
  staged_.bytes.append(reinterpret_cast<const char*>(&header), sizeof header);
  staged_.bytes.append(data);
  staged_commit_.clock_step = 0;
}

void Backlog::OnBatchEnd() {
  if (!in_batch_) return;
  in_batch_ = false;
  Publish();
  ClearBuffer(&staged_.bytes);
}

Status Backlog::Refusal() const {
  if (!refuses_) return Status::Ok();
  const MutexLock lock(&mutex_);
  return refusal_;
}

void Backlog::SetRefusal(Status refusal) {
  const MutexLock lock(&mutex_);
  refuses_ = !refusal.ok();
  refusal_ = std::move(refusal);
}

void Backlog::OnBlockedShrink() {
  MutexLock lock(&mutex_);
  const std::function<void()> forward = on_blocked_shrink_;
  lock.Unlock();
  if (forward != nullptr) forward();
}

void Backlog::ForwardBlockedShrink(std::function<void()> to) {
  const MutexLock lock(&mutex_);
  on_blocked_shrink_ = std::move(to);
}

void Backlog::Publish() {
  const MutexLock lock(&mutex_);
  last_ = staged_last_;
  if (!waiting_since_) waiting_since_ = staged_at_;
  if (staged_.bytes.empty()) {
    reset_ = last_;  // its entry did not fit
    return;
  }
  if (staged_.first != open_.last + 1) Seal();
  if (open_.bytes.empty()) open_.first = staged_.first;
  open_.last = staged_.last;
  open_.bytes.append(staged_.bytes);
  if (open_.bytes.size() >= chunk_bytes_) Seal();
  if (sealed_bytes_ + open_.bytes.size() > max_bytes_) DropFromMiddle();
}

void Backlog::Seal() {
  if (open_.bytes.empty()) return;
  sealed_bytes_ += open_.bytes.size();
  sealed_.push_back(std::make_shared<const Chunk>(open_));
  ClearBuffer(&open_.bytes);
}

void Backlog::DropFromMiddle() {
  const auto is_full = [this] {
    mutex_.AssertHeld();
    return sealed_bytes_ + open_.bytes.size() > max_bytes_;
  };
  while (is_full() && sealed_.front()->last <= archived_) {
    sealed_bytes_ -= sealed_.front()->bytes.size();
    archived_bytes_ -= sealed_.front()->bytes.size();
    sealed_.pop_front();
  }
  // The oldest half stays, unless a hole ends it earlier.
  auto drop = sealed_.begin();
  for (uint64_t kept = 0; drop != sealed_.end(); ++drop) {
    kept += (*drop)->bytes.size();
    const bool follows = drop == sealed_.begin() ||
                         (*drop)->first == (*std::prev(drop))->last + 1;
    if (kept > max_bytes_ / 2 || !follows) break;
  }
  while (is_full()) {
    if (drop == sealed_.end()) --drop;
    sealed_bytes_ -= (*drop)->bytes.size();
    drop = sealed_.erase(drop);
  }
}

Backlog::Point Backlog::opened() const {
  const MutexLock lock(&mutex_);
  return opened_.value_or(Point());
}

Backlog::Point Backlog::last() const {
  const MutexLock lock(&mutex_);
  return last_;
}

std::optional<Backlog::Point> Backlog::PointAt(LogIndex index) const {
  std::optional<Point> point;
  Read(index, [&](const LocalEntry& entry) {
    if (entry.position.index == index) {
      point = {entry.position, entry.term, entry.fingerprint};
    }
    return false;
  });
  const MutexLock lock(&mutex_);
  if (!point && reset_.position.index == index) return reset_;
  return point;
}

LogIndex Backlog::CompleteAfter() const {
  const MutexLock lock(&mutex_);
  LogIndex after = last_.position.index;
  if (!open_.bytes.empty() && open_.last == after) after = open_.first - 1;
  for (auto chunk = sealed_.rbegin(); chunk != sealed_.rend(); ++chunk) {
    if ((*chunk)->last != after) break;
    after = (*chunk)->first - 1;
  }
  return after;
}

void Backlog::Read(LogIndex from, const EntryVisitor& visit) const {
  std::vector<std::shared_ptr<const Chunk>> chunks;
  {
    const MutexLock lock(&mutex_);
    uint64_t bytes = 0;
    const auto is_next = [&](const Chunk& chunk) {
      return chunk.last >= from && bytes < kMaxReadBytes &&
             (chunks.empty() || chunk.first == chunks.back()->last + 1);
    };
    for (const auto& chunk : sealed_) {
      if (!is_next(*chunk)) continue;
      chunks.push_back(chunk);
      bytes += chunk->bytes.size();
    }
    if (!open_.bytes.empty() && is_next(open_)) {
      chunks.push_back(std::make_shared<const Chunk>(open_));
    }
  }
  const auto each = [&](const Header& header, std::string_view data) {
    return header.point.position.index < from ||
           visit({.position = header.point.position,
                  .term = header.point.term,
                  .type = static_cast<raft::EntryType>(header.type),
                  .data = data,
                  .fingerprint = header.point.fingerprint,
                  .commit = header.commit});
  };
  for (const auto& chunk : chunks) {
    if (!ForEach(*chunk, each)) return;
  }
}

void Backlog::SetArchived(LogIndex index, LogIndex keep_from) {
  // Freed after the lock is released.
  std::vector<std::shared_ptr<const Chunk>> freed;
  const MutexLock lock(&mutex_);
  if (index == archived_) return;
  archived_ = index;
  while (!sealed_.empty() && sealed_.front()->last < keep_from) {
    sealed_bytes_ -= sealed_.front()->bytes.size();
    freed.push_back(std::move(sealed_.front()));
    sealed_.pop_front();
  }
  CountWaiting();
}

void Backlog::CountWaiting() {
  uint64_t bytes = 0;
  std::optional<Header> next;
  const auto count = [&, archived = archived_](const Header& header,
                                               std::string_view data) {
    if (header.point.position.index > archived) {
      next = header;
    } else {
      bytes += sizeof header + data.size();
    }
    return !next.has_value();
  };
  for (const auto& chunk : sealed_) {
    if (!ForEach(*chunk, count)) break;
  }
  if (!next) ForEach(open_, count);
  archived_bytes_ = bytes;
  // If the next entry was dropped, the earlier time is the best estimate.
  if (archived_ >= last_.position.index) {
    waiting_since_.reset();
  } else if (next && next->point.position.index == archived_ + 1) {
    waiting_since_ = next->applied_at;
  } else if (!waiting_since_) {
    waiting_since_ = clock_->Now();
  }
}

std::optional<Time> Backlog::waiting_since() const {
  const MutexLock lock(&mutex_);
  return waiting_since_;
}

uint64_t Backlog::waiting_bytes() const {
  const MutexLock lock(&mutex_);
  const uint64_t all = sealed_bytes_ + open_.bytes.size();
  return all - std::min(all, archived_bytes_);
}

uint64_t Backlog::bytes() const {
  const MutexLock lock(&mutex_);
  return sealed_bytes_ + open_.bytes.size();
}

}  // namespace strata::archive
