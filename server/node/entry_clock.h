#ifndef STRATA_SERVER_NODE_ENTRY_CLOCK_H_
#define STRATA_SERVER_NODE_ENTRY_CLOCK_H_

#include <chrono>
#include <cstdint>

#include "base/loop.h"
#include "engine/stamp.h"

namespace strata::server {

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

 private:
  static constexpr Duration kReuse = std::chrono::microseconds(100);
  static constexpr Duration kMaxError = std::chrono::nanoseconds(250);

  const Loop* const loop_;
  Time valid_until_ = Time::min();
  Time read_at_ = {};
  int64_t wall_ = 0;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_NODE_ENTRY_CLOCK_H_
