#ifndef STRATA_ENGINE_STAMP_H_
#define STRATA_ENGINE_STAMP_H_

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "strata/types.h"

namespace strata::engine {

// The latest time that a Timestamp can hold, in microseconds since 1970.
inline constexpr int64_t kMaxStampMicros = INT64_MAX / 1000;

// When a revision was written, and by whom. Borrows the name.
struct Stamp {
  // The microseconds for a reading of Loop::WallNow. They are rounded up, so
  // that a write is later than any reading of the clock before it.
  static int64_t MicrosOf(int64_t wall_nanos) {
    return (std::clamp<int64_t>(wall_nanos, 1, kMaxStampMicros * 1000) - 1) /
               1000 +
           1;
  }

  bool known() const { return micros > 0 && micros <= kMaxStampMicros; }
  auto time() const -> std::optional<Timestamp> {
    if (!known()) return std::nullopt;
    return Timestamp(std::chrono::microseconds(micros));
  }

  int64_t micros = 0;          // since 1970; 0: unknown
  std::string_view user = {};  // empty: none was logged in, or it is unknown
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STAMP_H_
