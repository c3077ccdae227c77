#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"

namespace strata::node {

// Logs slow requests in etcd's wording, rate-limited so that logging does not
// make matters worse. Each line counts the lines suppressed before it.
// Thread-safe.
class SlowLog {
 public:
  struct Step {
    std::string_view name;
    Duration took{};
  };

  // Work that takes longer than `expected` is slow. If `expected` is zero or
  // less, nothing is.
  SlowLog(Duration expected, Loop* clock, Logger* logger)
      : expected_(expected), clock_(clock), logger_(logger) {}

  Time Now() const { return clock_->Now(); }
  // If false, no line would be seen, so the work need not be timed.
  bool has_logger() const { return has_logger_; }
  bool IsSlow(Duration took) const {
    return expected_ > Duration::zero() && took > expected_;
  }

  // "apply request took too long". `prefix`: "" or "read-only range ".
  // `describe` is called only if the line is logged.
  void ApplyTook(Duration took, std::string_view prefix, const Status& status,
                 const std::function<std::string()>& describe);
  // Logs a request's total time and the time of each step.
  void RequestTook(Duration took, const std::vector<Step>& steps,
                   const std::function<std::string()>& describe);
  // Logs a slow call to a service, as etcd's "request stats". It is no warning
  // if the leader has changed during the call, which explains the delay.
  void CallTook(Duration took, std::string_view method, uint64_t request_bytes,
                uint64_t response_bytes, const Status& status,
                std::string_view caller = {});

  // Follows the lines of a slow write whose log entry names no user.
  void CallerWaited(Duration took, std::string_view call,
                    std::string_view caller);

  void LeaderChanged() { leader_changed_ = Now(); }

  uint64_t slow_applies() const {
    return slow_applies_.load(std::memory_order_relaxed);
  }

 private:
  // Whether a line may be logged now. If so, *left_out gets the number of lines
  // suppressed before it.
  bool Take(uint64_t* left_out);

  const Duration expected_;
  Loop* const clock_;
  Logger* const logger_;
  const bool has_logger_ = logger_ != Logger::Null();
  std::atomic<uint64_t> slow_applies_{0};
  std::atomic<Time> leader_changed_ = Time::min();
  Mutex mutex_;
  Time second_ GUARDED_BY(mutex_) = {};  // start of the second in said_
  int said_ GUARDED_BY(mutex_) = 0;
  uint64_t left_out_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::node
