#pragma once

#include <chrono>

#include "strata/types.h"

namespace strata::bench {

using Clock = std::chrono::steady_clock;

inline double Seconds(Duration duration) {
  return std::chrono::duration<double>(duration).count();
}

inline Duration FromSeconds(double seconds) {
  return std::chrono::duration_cast<Duration>(
      std::chrono::duration<double>(seconds));
}

}  // namespace strata::bench
