#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/commands/context.h"
#include "bench/measure/result.h"

namespace strata::bench {

// Fails unless there is at least one cluster, and each one stores data.
Status CheckRealClusters(const std::vector<ClusterSpec>& specs);

// Appends a measurement for each step that it finishes, also if it then fails.
using ClusterRound =
    std::function<Status(const ClusterSpec&, std::vector<Measurement>*)>;

// Runs `round` for each cluster, in interleaved rounds. Appends the
// measurements, with their targets set, and the clusters' settings to `report`.
Status RunOnClusters(const Context& context,
                     const std::vector<ClusterSpec>& specs, int rounds,
                     const ClusterRound& round, Report* report);

}  // namespace strata::bench
