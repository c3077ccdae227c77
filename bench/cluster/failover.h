#pragma once

#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/measure/result.h"

namespace strata::bench {

inline constexpr char kFailoverLoad[] =
    "a put every 20 ms to the followers, and kill -9 of the leader";

// Measures "time without writes": the longest interval without an acknowledged
// put, from the kill until two seconds after a later put has succeeded. Fails
// if none does within 30 seconds.
// REQUIRES: the cluster has three local servers or more
StatusOr<Measurement> RunFailover(Cluster* cluster);

}  // namespace strata::bench
