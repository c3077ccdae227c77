#pragma once

#include <vector>

#include "base/status.h"
#include "bench/keep/rounds.h"
#include "bench/measure/result.h"

namespace strata::bench {

// Times `round.writes` reverts, and as many transactions of each kind. With a
// rule, the reverted revisions are compacted first. A wrong result is DataLoss.
StatusOr<std::vector<Metric>> RunReverts(const KeepRound& round);

}  // namespace strata::bench
