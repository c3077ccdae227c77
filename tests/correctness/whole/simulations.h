#pragma once

#include "tests/correctness/whole/run.h"

// The two simulated test setups. Each Simulate function runs the workload on
// the simulated host, and then checks a copy of the store. A process can run
// that host only once, and so may call only one of them, once.
namespace strata::whole {

// A store of Db::Open, with all its threads, on a simulated disk.
Topics EmbeddedTopics();
void SimulateEmbedded(Run* run);

// A Client of the simulated cluster of tests/correctness/sim, while faults are
// injected.
Topics ClusterTopics();
void SimulateCluster(Run* run);

// Returns a random error for a wrong clock, between seconds and decades. The
// clock is more often behind than ahead.
Duration DrawClockError(Run* run);

}  // namespace strata::whole
