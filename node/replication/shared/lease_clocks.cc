#include "node/replication/shared/lease_clocks.h"

#include <algorithm>
#include <chrono>

namespace strata::node {
namespace {

Time AfterTtl(Time from, int64_t ttl_seconds) {
  const int64_t most = (Time::max() - from) / std::chrono::seconds(1);
  return from + std::chrono::seconds(std::min(ttl_seconds, most));
}

// Moves `time` later by `pause`, but not beyond `limit`.
Time Postponed(Time time, Duration pause, Time limit) {
  return time + std::clamp<Duration>(limit - time, Duration::zero(), pause);
}

Duration TimeUntil(Time time, Time now) {
  return std::max<Duration>(time - now, Duration::zero());
}

}  // namespace

void LeaseClocks::Set(LeaseId id, const Clock& clock) {
  Forget(id);
  clocks_.emplace(id, clock);
  by_due_.emplace(clock.latest, id);
  if (!clock.earliest) ++unknown_;
}

void LeaseClocks::Forget(LeaseId id) {
  const auto old = clocks_.extract(id);
  if (old.empty()) return;
  by_due_.erase({old.mapped().latest, id});
  if (!old.mapped().earliest) --unknown_;
}

void LeaseClocks::Renew(LeaseId id, int64_t ttl_seconds, const Commit& commit,
                        Duration extra) {
  Clock clock = {.ttl_seconds = ttl_seconds,
                 .changed_at = commit.index,
                 .latest = AfterTtl(commit.before + extra, ttl_seconds)};
  if (commit.after) clock.earliest = AfterTtl(*commit.after, ttl_seconds);
  Set(id, clock);
}

void LeaseClocks::Extend(Duration pause, Duration grace, const Commit& commit) {
  by_due_.clear();
  const Time soonest = commit.before + grace;
  for (auto& [id, clock] : clocks_) {
    clock.changed_at = commit.index;
    clock.latest = std::max(
        soonest,
        Postponed(clock.latest, pause, AfterTtl(soonest, clock.ttl_seconds)));
    by_due_.emplace(clock.latest, id);
    if (!clock.earliest || !commit.after) continue;
    clock.earliest = Postponed(*clock.earliest, pause,
                               AfterTtl(*commit.after, clock.ttl_seconds));
  }
}

void LeaseClocks::Learn(const Left& left, LogIndex basis, Time asked,
                        Time now) {
  const auto found = clocks_.find(left.id);
  if (found == clocks_.end()) return;
  Clock clock = found->second;
  if (clock.earliest || clock.changed_at > basis) return;
  clock.latest = Postponed(now, left.most, clock.latest);
  clock.earliest = Postponed(asked, left.least, clock.latest);
  Set(left.id, clock);
}

std::optional<Duration> LeaseClocks::LeastLeft(LeaseId id, Time now) const {
  const auto found = clocks_.find(id);
  if (found == clocks_.end()) return std::nullopt;
  return TimeUntil(found->second.earliest.value_or(now), now);
}

std::vector<LeaseClocks::Left> LeaseClocks::List(Time now) const {
  std::vector<Left> all;
  all.reserve(clocks_.size());
  for (const auto& [id, clock] : clocks_) {
    all.push_back({.id = id,
                   .least = TimeUntil(clock.earliest.value_or(now), now),
                   .most = TimeUntil(clock.latest, now)});
  }
  return all;
}

}  // namespace strata::node
