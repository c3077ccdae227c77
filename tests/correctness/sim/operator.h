#pragma once

#include "tests/correctness/sim/simulation.h"

namespace strata::sim {

// One run in which an operator reinstalls, restores, rolls back, clones and
// forces a cluster and reuses its addresses, often carelessly. After each
// action the operator replaces the members that have stopped, and the cluster
// has to become whole. Site has the checks. REQUIRES: at least three members
Outcome SimulateOperator(const SimulationOptions& options);

}  // namespace strata::sim
