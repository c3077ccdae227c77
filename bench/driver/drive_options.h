#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "strata/types.h"

namespace strata::bench {

// How a workload is offered to a target.
struct DriveOptions {
  Duration duration = std::chrono::seconds(5);  // of one round
  Duration warm_up = std::chrono::seconds(1);   // before it; not measured
  // The most requests in flight. 0: the workload's choice.
  uint32_t concurrency = 0;
  // Operations per second. Each latency counts from when its operation was due,
  // which corrects for coordinated omission. 0: a closed loop.
  uint64_t rate = 0;
  uint64_t seed = 1;
  // Replaces `seed` for the values and the order of the load.
  std::optional<uint64_t> data_seed = {};
  bool cold_cache = false;  // the target's caches are dropped after the load
};

}  // namespace strata::bench
