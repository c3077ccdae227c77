#ifndef STRATA_BENCH_MEASURE_CLOCK_H_
#define STRATA_BENCH_MEASURE_CLOCK_H_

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

#endif  // STRATA_BENCH_MEASURE_CLOCK_H_
