#pragma once

#include <cstdint>

#include "strata/requests.h"

// Compares that only the member which receives a request understands; see
// node/state/count_guard.h. To etcd and to every store an unknown target is
// "equal", so without such a member each of these is false.
namespace strata::engine {

inline constexpr auto kKeyCountTarget = static_cast<CompareTarget>(9080);
inline constexpr auto kMaxOpsTarget = static_cast<CompareTarget>(9081);
inline constexpr auto kMaxBytesTarget = static_cast<CompareTarget>(9082);

// Such a compare has its number in the field mod_revision.
inline bool IsOwnTarget(CompareTarget target) {
  return target >= kKeyCountTarget && target <= kMaxBytesTarget;
}

inline Compare AtLeast(CompareTarget target, KeyRange range, int64_t number) {
  return {.range = range,
          .result = CompareResult::kGreater,
          .target = target,
          .number = number - 1};
}

// An ordinary compare. With a count of the keys it shows that a range is as it
// was at `revision`.
inline Compare HasNoPutAfter(KeyRange range, Revision revision) {
  return {.range = range,
          .result = CompareResult::kLess,
          .target = CompareTarget::kMod,
          .number = revision.value() + 1};
}

}  // namespace strata::engine
