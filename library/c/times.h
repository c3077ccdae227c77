#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "base/format.h"
#include "base/status.h"
#include "strata/requests.h"

// Converts the times and TTLs of the C API.
namespace strata::c {

// A time that a Timestamp cannot hold becomes the nearest one that it can.
inline Timestamp ToTimestamp(int64_t time_us) {
  constexpr int64_t kMax = Duration::max() / std::chrono::microseconds(1);
  return Timestamp(std::chrono::microseconds(std::clamp(time_us, -kMax, kMax)));
}

// 0 for none.
inline int64_t ToMicroseconds(const std::optional<Timestamp>& time) {
  return time.value_or(Timestamp()).time_since_epoch() /
         std::chrono::microseconds(1);
}

inline StatusOr<Duration> ToTtl(int64_t ttl_ms) {
  if (ttl_ms <= 0 || ttl_ms > kTtlMax / std::chrono::milliseconds(1)) {
    return InvalidArgumentError(Format(
        "ttl_ms must be more than 0 and at most 100 years, not {}", ttl_ms));
  }
  return Duration(std::chrono::milliseconds(ttl_ms));
}

}  // namespace strata::c
