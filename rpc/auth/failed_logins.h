#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "rpc/net/rare_log.h"

namespace strata::rpc {

// Logs failed logins, at most one a second. Each line counts the failures that
// were not logged before it. Thread-safe.
class FailedLogins {
 public:
  // Both outlive this object.
  FailedLogins(const Loop* clock, Logger* logger)
      : clock_(clock), logger_(logger) {}

  void Add(std::string_view user) {
    constexpr size_t kShownNameBytes = 128;
    uint64_t suppressed = 0;
    {
      const MutexLock lock(&mutex_);
      if (!limit_.Due(clock_->Now(), &suppressed)) return;
    }
    logger_->Warn("authentication failed: invalid user name or password",
                  {{"user-name", Printable(user, kShownNameBytes)},
                   {"suppressed-before", suppressed}});
  }

 private:
  const Loop* const clock_;
  Logger* const logger_;
  Mutex mutex_;
  RareLog limit_ GUARDED_BY(mutex_){std::chrono::seconds(1)};
};

}  // namespace strata::rpc
