#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/cluster/pacer.h"
#include "bench/driver/drive_options.h"

namespace strata::bench {

// The load of a Kubernetes control plane; docs/cluster-benchmarks.md has the
// model.
struct KubernetesOptions {
  uint32_t nodes = 1000;
  uint32_t pods_per_node = 1;
  uint32_t api_servers = 5;     // each watches every kind of object
  Duration compact_every = {};  // 0: never
  bool relist = false;          // one API server lists everything at half time
  bool fail_early = false;      // ends as soon as it cannot pass any more
  // Two intervals of writes precede the run, as fast as the cluster takes them,
  // so that it begins with a compaction of full size. REQUIRES: compact_every
  bool preload_history = false;
};

struct KubernetesResult {
  PaceResult paced = {};
  bool passed = false;
  // It failed, and the generator was out of CPU time or late in sending.
  bool generator_was_limit = false;
};

// How much the largest of the `sizes` grew in the last third of the time, as a
// share of the bytes written in that third. REQUIRES: !sizes.empty()
double LateGrowth(const std::vector<std::pair<double, double>>& sizes,
                  double bytes_per_second);

// Whether the run has enough compactions to tell if the database stops growing.
bool JudgesGrowth(const KubernetesOptions& options, const DriveOptions& drive);

// The LateGrowth that fails a run. It is strict if the events have reached
// their final number before the last third.
double GrowthLimit(const KubernetesOptions& options, const DriveOptions& drive);

// Creates the nodes and pods, then runs the load at its fixed rate. The
// measurement has the checks. Fails if the cluster returns wrong data.
StatusOr<KubernetesResult> RunKubernetes(Cluster* cluster,
                                         const KubernetesOptions& options,
                                         const DriveOptions& drive);

}  // namespace strata::bench
