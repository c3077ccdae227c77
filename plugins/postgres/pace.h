#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "plugins/postgres/system.h"

namespace strata::postgres {

// Sizes transfers so that each takes well under a second, and the store sees
// progress on a slow link. Used by one thread.
class Pace {
 public:
  static constexpr uint64_t kBytesMin = 64 << 10;

  explicit Pace(uint64_t bytes_max) : bytes_max_(bytes_max) {}

  // The size of the next transfer.
  uint64_t bytes() const { return bytes_; }

  // A transfer of `bytes` that began at `start` has just ended.
  void Record(uint64_t bytes, Deadline start) {
    if (HasPassed(start + std::chrono::seconds(1))) {
      bytes_ = std::max(bytes_ / 4, kBytesMin);
    } else if (bytes >= bytes_ &&
               !HasPassed(start + std::chrono::milliseconds(400))) {
      bytes_ = std::min(bytes_ * 2, bytes_max_);
    }
  }

 private:
  const uint64_t bytes_max_;
  uint64_t bytes_ = kBytesMin;
};

}  // namespace strata::postgres
