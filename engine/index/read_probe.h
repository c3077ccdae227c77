#pragma once

#include <atomic>

namespace strata::engine {

// Lets a test measure the cost of a call without a clock. If set, it is called
// on the reading thread for each part of the index and each row of the key
// table that is read. Only tests set it, so otherwise it costs one predictable
// branch.
inline std::atomic<void (*)()> read_probe = nullptr;

[[gnu::always_inline]] inline void ProbeRead() {
  const auto probe = read_probe.load(std::memory_order_relaxed);
  if (probe != nullptr) [[unlikely]] {
    probe();
  }
}

}  // namespace strata::engine
