#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace strata::engine {

// A piece of a sorted load: puts without a lease or a TTL, whose keys ascend
// strictly from the first to the last. Borrows its bytes.
struct SortedPuts {
  // Each becomes one revision. They are encoded as in plain_ops.h, and none is
  // empty.
  std::span<const std::string_view> batches = {};
  uint64_t puts = 0;
  std::string_view prefix = {};  // precedes each key

  // Of the encoding, if each key had the prefix.
  uint64_t bytes() const {
    uint64_t total = puts * prefix.size();
    for (const std::string_view batch : batches) total += batch.size();
    return total;
  }
};

}  // namespace strata::engine
