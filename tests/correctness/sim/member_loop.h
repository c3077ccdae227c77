#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "base/testing/sim_loop.h"

namespace strata::sim {

// The state that the loops of one member share.
struct MemberClock {
  double rate = 1;      // relative to the world's clock
  bool paused = false;  // as by SIGSTOP: nothing of it runs
  Duration error = {};  // of the wall clock
};

// A member's loop. Its clock may run fast or slow, and it runs nothing while
// the member is paused. Posted functions can be delayed, to simulate a slow
// disk.
class MemberLoop final : public Loop {
 public:
  MemberLoop(SimWorld* world, const std::string& name, const MemberClock* clock)
      : base_(world->NewLoop(name)), clock_(clock) {
    base_->SetGate(&clock_->paused, &held_);
  }

  Time Now() const override { return Scale(base_->Now(), clock_->rate); }
  int64_t WallNow() const override {
    return base_->WallNow() + clock_->error.count();
  }
  void Post(Function function) override {
    if (delay_ == Duration::zero() && busy_until_ <= base_->Now()) {
      return base_->Post(std::move(function));
    }
    busy_until_ = std::max(busy_until_, base_->Now()) + delay_;
    base_->After(busy_until_ - base_->Now(), std::move(function));
  }
  TimerId After(Duration delay, Function function) override {
    // Rounded so that the member's clock has moved by all of it.
    const Duration rounding(clock_->rate == 1 || delay <= Duration::zero() ? 0
                                                                           : 2);
    return base_->After(Scale(delay, 1 / clock_->rate) + rounding,
                        std::move(function));
  }
  void Cancel(TimerId timer) override { base_->Cancel(timer); }
  bool InLoop() const override { return base_->InLoop(); }

  void Halt() {
    base_->Halt();
    held_.clear();
  }
  // Delays each posted function by `delay`.
  void SetDelay(Duration delay) { delay_ = delay; }
  // Nothing that is posted from now on runs before `time`.
  void StallUntil(Time time) { busy_until_ = std::max(busy_until_, time); }
  // Ends the pause. Due timers and posted functions run either in time order or
  // with the timers first; a real process that resumes may do either.
  void Resume(bool timers_first) {
    auto held = std::exchange(held_, {});
    if (timers_first) {
      std::stable_partition(held.begin(), held.end(),
                            [](const SimLoop::Held& one) { return one.timer; });
    }
    for (SimLoop::Held& one : held) base_->Post(std::move(one.function));
  }

 private:
  static Duration Scale(Duration duration, double rate) {
    if (rate == 1) return duration;
    return Duration(
        static_cast<int64_t>(static_cast<double>(duration.count()) * rate));
  }
  std::deque<SimLoop::Held> held_;  // outlives base_
  const std::unique_ptr<SimLoop> base_;
  const MemberClock* const clock_;
  Duration delay_ = Duration::zero();
  Time busy_until_ = Time::zero();
};

}  // namespace strata::sim
