#pragma once

#include "bench/commands/context.h"
#include "bench/commands/run.h"

namespace strata::bench {

// Clusters as targets of `run`, and the workloads `kubernetes`, `large`,
// `failover` and `greedy`.
RunExtension ClusterRunExtension();

// Add the commands `record` and `replay`.
void AddRecord(Command* root);
void AddReplay(Command* root);

}  // namespace strata::bench
