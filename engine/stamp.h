#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/format.h"
#include "strata/requests.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata::engine {

// The latest time that a Timestamp can hold, in microseconds since 1970.
inline constexpr int64_t kMaxStampMicros = INT64_MAX / 1000;

// For nanoseconds since 1970. With libc++ a Timestamp has only microseconds.
inline Timestamp TimestampOf(int64_t nanos) {
  return Timestamp(std::chrono::floor<Timestamp::duration>(Duration(nanos)));
}

// The field strata_by of etcd's requests that write keys.
inline constexpr uint32_t kAuthorField = 9070;

inline Status CheckAuthor(std::string_view by) {
  if (by.size() <= kAuthorBytesMax) return Status::Ok();
  return InvalidArgumentError(
      Format("an author's name may have at most {} bytes", kAuthorBytesMax));
}

// When a revision was written, and by whom. Borrows the names.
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
  std::string_view user = {};  // verified; empty: none, or it is unknown
  std::string_view by = {};    // claimed by the writer
};

}  // namespace strata::engine
