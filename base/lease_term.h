#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/loop.h"

namespace strata {

// What the holder of a lease may rely on after a grant or a renewal, and when
// it must renew. Sessions, the renewers of C and Python, stratactl and the
// proxy all count this way.
class LeaseTerm {
 public:
  // `sent` is the time before the request was sent, because the store may have
  // reset the TTL at any moment since then.
  LeaseTerm(Time sent, int64_t ttl_seconds)
      : ttl_(std::chrono::seconds(std::min(ttl_seconds, kTtlSecondsMax))),
        end_(sent + ttl_) {}

  // The lease may have expired from this time on.
  Time end() const { return end_; }
  // The time between renewals. If one fails, another still comes in time.
  Duration renewal_interval() const { return ttl_ / 3; }

 private:
  // A longer TTL could overflow a Time.
  static constexpr int64_t kTtlSecondsMax = int64_t{100} * 365 * 24 * 3600;

  Duration ttl_;
  Time end_;
};

}  // namespace strata
