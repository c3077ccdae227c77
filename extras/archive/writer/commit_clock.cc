#include "extras/archive/writer/commit_clock.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "extras/archive/format/names.h"

namespace strata::archive {

void CommitClock::Confirm(Time began, LogIndex applied, bool alone) {
  const MutexLock lock(&mutex_);
  if (began < newest_.began) return;
  newest_ = {began, applied, alone};
  has_news_ = true;
}

void CommitClock::Start(Time now, int64_t wall_now) {
  wall_offset_ = wall_now - now.count();
}

CommitTime CommitClock::Stamp(LogIndex first, Time now, int64_t wall_now) {
  stamped_ = first;
  if (has_news_) {
    const MutexLock lock(&mutex_);
    alone_ = newest_.alone && newest_.applied >= changed_;
    // The store has an entry a moment before it is stamped.
    if (first > newest_.applied) {
      floor_ = std::max(floor_.value_or(newest_.began), newest_.began);
      has_news_ = false;
    }
  }
  if (alone_) floor_ = now;
  const int64_t offset = wall_now - now.count();
  const int64_t step = offset - std::exchange(wall_offset_, offset);
  return {.uncertainty = floor_ ? std::max(now - *floor_, Duration()).count()
                                : CommitTime::kUnbounded,
          .clock_step = std::abs(step) > kTimeTolerance ? step : 0};
}

void CommitClock::OnMembershipChange() {
  alone_ = false;
  changed_ = stamped_;
}

}  // namespace strata::archive
