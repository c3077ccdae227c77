#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/loop.h"

namespace strata::rpc {

// A token bucket: allows a burst of `burst`, and one more per `interval`. A
// value; for one thread.
class RateGuard {
 public:
  RateGuard(uint32_t burst, Duration interval)
      : burst_(burst), interval_(interval), left_(burst) {}

  bool Take(Time now) {
    const int64_t earned = (now - earned_until_) / interval_;
    if (earned > 0) {
      left_ = static_cast<uint32_t>(std::min<int64_t>(burst_, left_ + earned));
      earned_until_ += earned * interval_;
    }
    if (left_ == 0) return false;
    --left_;
    return true;
  }

 private:
  const uint32_t burst_;
  const Duration interval_;
  uint32_t left_;
  Time earned_until_ = {};
};

}  // namespace strata::rpc
