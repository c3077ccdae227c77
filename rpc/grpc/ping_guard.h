#pragma once

#include <chrono>

#include "base/loop.h"

namespace strata::rpc {

// Detects clients that ping too often, by the rules of a Go gRPC server
// (keepalive.EnforcementPolicy): the third early ping is one too many. Sending
// on a call excuses the next ping and resets the count, because clients ping to
// measure the path when they receive data.
class PingGuard {
 public:
  explicit PingGuard(Duration min_time) : min_time_(min_time) {}

  // Records a ping. Returns true if the connection is to be ended for it.
  bool Ping(Time now, bool has_calls) {
    const Duration min = has_calls ? min_time_ : kWithoutCalls;
    const bool excused = sent_;
    const bool early = pinged_ && now < last_ + min;
    last_ = now;
    pinged_ = true;
    sent_ = false;
    if (excused) strikes_ = 0;
    return !excused && early && ++strikes_ > kMaxStrikes;
  }

  // Headers or data of a call were sent.
  void Sent() { sent_ = true; }

 private:
  static constexpr int kMaxStrikes = 2;
  static constexpr Duration kWithoutCalls = std::chrono::hours(2);

  const Duration min_time_;
  Time last_ = {};
  bool pinged_ = false;
  bool sent_ = false;  // since the last ping
  int strikes_ = 0;
};

}  // namespace strata::rpc
