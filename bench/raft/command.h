#pragma once

#include "bench/commands/run.h"

namespace strata::bench {

// Adds the workload `raft`.
RunExtension WithRaftWorkload(RunExtension extension);

}  // namespace strata::bench
