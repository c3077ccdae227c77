#include "bench/measure/cost_meter.h"

#include <ctime>

namespace strata::bench {
namespace {

double MeteredCpuSeconds() {
  return static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
}

}  // namespace

CostMeter::CostMeter()
    : cpu_seconds_(MeteredCpuSeconds()), began_(Clock::now()) {}

MeanCost CostMeter::Per(uint64_t operations) const {
  const auto count = static_cast<double>(operations);
  return {Seconds(Clock::now() - began_) / count,
          (MeteredCpuSeconds() - cpu_seconds_) / count};
}

}  // namespace strata::bench
