#include "rpc/peer/snapshot_rate.h"

#include <algorithm>

namespace strata::rpc::peer {
namespace {

constexpr Duration kRateWindow = std::chrono::milliseconds(200);
constexpr Duration kTargetLatency = std::chrono::milliseconds(20);
constexpr Duration kRateHold = std::chrono::seconds(2);
// The rate has long been at its floor by then, so the transfer is not the
// cause. The quorum may well be waiting for its receiver.
constexpr Duration kStuckWrite = std::chrono::seconds(2);

}  // namespace

void SnapshotRate::Note(Duration latency) {
  window_.slowest = std::max(window_.slowest.value_or(latency), latency);
}

void SnapshotRate::Sample(Time now, LogIndex logged, LogIndex applied,
                          uint64_t sent_bytes) {
  // A late sample may have missed a whole slow write, and itself shows that the
  // cores are busy.
  if (applied_ && applied > *applied_) Note(now - sampled_);
  sampled_ = now;
  applied_ = applied;
  if (timed_ && now - timed_->logged < kStuckWrite) Note(now - timed_->logged);
  if (timed_ && applied >= timed_->index) timed_.reset();
  if (!timed_ && logged > applied) timed_ = TimedEntry{logged, now};
  if (now - window_.began >= kRateWindow) EndWindow(now, sent_bytes);
}

void SnapshotRate::EndWindow(Time now, uint64_t sent_bytes) {
  const double achieved =
      static_cast<double>(sent_bytes - window_.sent_before) /
      std::chrono::duration<double>(now - window_.began).count();
  const std::optional<Duration> slowest = window_.slowest;
  // The time of an entry that is still in flight is only a lower bound.
  const bool is_complete = !timed_ || slowest > now - timed_->logged;
  if (slowest && is_complete)
    best_ = std::min(best_.value_or(*slowest), *slowest);
  const Duration target =
      std::max(kTargetLatency, best_.value_or(Duration()) * 3 / 2);
  if (slowest > target) {
    const bool severe = slowest > 2 * target;
    rate_ = std::min(rate_, achieved) * (severe ? 0.5 : 0.8);
    if (severe) grows_from_ = now + kRateHold;
    has_slowed_ = true;
  } else if (now >= grows_from_) {
    const double growth = slowest && has_slowed_ ? 1.05 : 2;
    rate_ = std::min(rate_ * growth, 2 * achieved);
  }
  rate_ = std::max<double>(rate_, kLeastBytesPerSecond);
  window_ = {.began = now, .sent_before = sent_bytes};
}

}  // namespace strata::rpc::peer
