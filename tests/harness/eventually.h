#ifndef STRATA_TESTS_HARNESS_EVENTUALLY_H_
#define STRATA_TESTS_HARNESS_EVENTUALLY_H_

#include <chrono>
#include <functional>
#include <thread>

namespace strata {

// Polls for up to a minute.
inline bool Eventually(const std::function<bool()>& condition) {
  const auto start = std::chrono::steady_clock::now();
  while (!condition()) {
    if (std::chrono::steady_clock::now() - start > std::chrono::minutes(1)) {
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return true;
}

}  // namespace strata

#endif  // STRATA_TESTS_HARNESS_EVENTUALLY_H_
