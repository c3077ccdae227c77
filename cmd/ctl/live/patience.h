#pragma once

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/loop.h"
#include "base/status.h"

namespace strata::ctl {

// Whether the server refused the user or the request, so that waiting is
// futile.
inline bool IsRefusal(const Status& status) {
  return status.code() == Code::kPermissionDenied ||
         status.code() == Code::kUnauthenticated ||
         status.code() == Code::kInvalidArgument;
}

// How long a command with --wait keeps trying. Used by one thread.
class Patience {
 public:
  explicit Patience(Duration wait) : wait_(wait) {}

  // Keeps trying for at least `more` from now.
  void Extend(Duration more) { wait_ = std::max(wait_, Elapsed() + more); }

  // Sleeps until the next attempt; returns false instead if the time is up.
  bool Pause() const {
    constexpr Duration kInterval = std::chrono::milliseconds(200);
    const Duration elapsed = Elapsed();
    if (elapsed >= wait_) return false;
    std::this_thread::sleep_for(std::min(kInterval, wait_ - elapsed));
    return true;
  }

 private:
  Duration Elapsed() const { return std::chrono::steady_clock::now() - start_; }

  const std::chrono::steady_clock::time_point start_ =
      std::chrono::steady_clock::now();
  Duration wait_;
};

}  // namespace strata::ctl
