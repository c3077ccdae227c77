#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/measure/result.h"

namespace strata::bench {

struct ReplayOptions {
  std::string path = {};
  double speed = 1;  // 0: as fast as the cluster accepts the writes
  uint32_t in_flight = 256;
};

// Plays a recording under the cluster's prefix, with generated values. It first
// creates the keys that existed before the recording began, keeps the order of
// each key's writes, and finally verifies the keys that remain. It keeps a hash
// of each distinct key in memory.
StatusOr<Measurement> Replay(Cluster* cluster, const ReplayOptions& options);

}  // namespace strata::bench
