#pragma once

#include <chrono>
#include <cstdint>

#include "base/loop.h"
#include "engine/stamp.h"

namespace strata::node {

// Gives the wall-clock time to a caller that has just read the monotonic clock.
// A second reading would slow every unsynced put, so the distance of the two
// clocks is reused briefly. Used by one thread at a time.
class EntryClock {
 public:
  explicit EntryClock(const Loop* loop) : loop_(loop) {}

  // `now` is from Loop::Now. Returns a Stamp's microseconds.
  int64_t MicrosAt(Time now) {
    if (now < valid_until_) {
      return engine::Stamp::MicrosOf(wall_ + (now - read_at_).count());
    }
    read_at_ = now;
    wall_ = loop_->WallNow();
    // If the thread was interrupted, the readings do not belong together.
    if (loop_->Now() - now <= kMaxError) valid_until_ = now + kReuse;
    return engine::Stamp::MicrosOf(wall_);
  }

  // A stamp is rounded up, and an unsynced write can take less time than that
  // adds. The caller's next reading of the clock would then be earlier than its
  // own write, and a read at that time would miss it. So a write waits here.
  void AwaitStamp(int64_t micros) const {
    for (int i = 0; i < kMaxReadings && loop_->WallNow() / 1000 < micros;) ++i;
  }

 private:
  // Over a microsecond. The clock may have stepped back, or be simulated.
  static constexpr int kMaxReadings = 200;
  static constexpr Duration kReuse = std::chrono::microseconds(100);
  static constexpr Duration kMaxError = std::chrono::nanoseconds(250);

  const Loop* const loop_;
  Time valid_until_ = Time::min();
  Time read_at_ = {};
  int64_t wall_ = 0;
};

}  // namespace strata::node
