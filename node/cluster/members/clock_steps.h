#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/types.h"

namespace strata::node {

// Remembers how the wall clock has stepped ahead of the monotonic clock, so
// that such a step makes no history older. Times of the wall clock are as
// Loop::WallNow. Thread-safe.
class ClockSteps {
 public:
  // Takes a reading of both clocks. A step before the first one goes unseen.
  void Observe(Time now, int64_t wall_now);
  // Takes a reading too, and returns `wall_now` without the steps ahead of the
  // last `age`. An earlier step counts again, because all that was written
  // before it is by now older than `age` on either clock.
  int64_t WithoutSteps(Time now, int64_t wall_now, Duration age);

 private:
  // An offset is the wall clock minus the monotonic one.
  struct Step {
    Duration from;
    Time seen_at;
  };

  Mutex mutex_;
  std::optional<Duration> offset_ GUARDED_BY(mutex_);
  // Ascending in both fields, and all from below offset_.
  std::vector<Step> steps_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
