#pragma once

#include <cstdint>

#include "bench/measure/clock.h"

namespace strata::bench {

// Of one operation. CPU time is that of all threads.
struct MeanCost {
  double seconds = 0;
  double cpu_seconds = 0;
};

// Measures from its construction.
class CostMeter {
 public:
  CostMeter();
  MeanCost Per(uint64_t operations) const;

 private:
  const double cpu_seconds_;
  const Clock::time_point began_;
};

}  // namespace strata::bench
