#include "node/cluster/members/clock_steps.h"

#include <chrono>

namespace strata::node {
namespace {

// The two clocks are not read at the same instant.
constexpr Duration kSmallestClockStep = std::chrono::seconds(1);
constexpr size_t kClockStepsMax = 16;

}  // namespace

void ClockSteps::Observe(Time now, int64_t wall_now) {
  const Duration offset = Duration(wall_now) - now;
  const MutexLock lock(&mutex_);
  const Duration before = offset_.value_or(offset);
  if (offset_ && std::chrono::abs(offset - before) < kSmallestClockStep) return;
  offset_ = offset;
  if (offset <= before) {
    std::erase_if(steps_, [offset](const Step& step) {
      return offset - step.from < kSmallestClockStep;
    });
  } else if (steps_.size() < kClockStepsMax) {
    steps_.push_back({before, now});
  } else {
    steps_.back().seen_at = now;  // which only keeps history longer
  }
}

int64_t ClockSteps::WithoutSteps(Time now, int64_t wall_now, Duration age) {
  Observe(now, wall_now);
  const MutexLock lock(&mutex_);
  for (const Step& step : steps_) {
    if (now - step.seen_at < age) return (now + step.from).count();
  }
  return wall_now;
}

}  // namespace strata::node
