#pragma once

#include <cstdint>
#include <utility>

#include "base/loop.h"

namespace strata::rpc {

// Rate-limits a log message that clients can cause at will. Used by one thread.
class RareLog {
 public:
  explicit RareLog(Duration interval) : interval_(interval) {}

  // Whether to log now. If so, `left_out` is the number of messages suppressed.
  bool Due(Time now, uint64_t* left_out) {
    if (now < next_) {
      ++left_out_;
      return false;
    }
    next_ = now + interval_;
    *left_out = std::exchange(left_out_, 0);
    return true;
  }

 private:
  const Duration interval_;
  Time next_ = Time::min();
  uint64_t left_out_ = 0;
};

}  // namespace strata::rpc
