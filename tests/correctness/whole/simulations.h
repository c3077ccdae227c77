#pragma once

#include "tests/correctness/whole/run.h"

// The simulated test setups. Each Simulate function runs the workload on
// the simulated host. A process can run
// that host only once, and so may call only one of them, once.
namespace strata::whole {

// A store of Db::Open, with all its threads, on a simulated disk.
Topics EmbeddedTopics();
void SimulateEmbedded(Run* run);

// The same store, with a kill or a power loss in the middle of each kind of
// write that takes long.
Topics CrashesTopics();
void SimulateCrashes(Run* run);

// A Client of the simulated cluster of tests/correctness/sim, while faults are
// injected.
Topics ClusterTopics();
void SimulateCluster(Run* run);

// Returns a random error for a wrong clock, between seconds and decades. The
// clock is more often behind than ahead.
Duration DrawClockError(Run* run);

}  // namespace strata::whole
