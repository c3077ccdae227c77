#pragma once

#include <string>

#include "node/cluster/rejoin/progress.h"

namespace strata::rpc {

// The metrics of --auto-rejoin, in Prometheus' text format. They need no node,
// so a member that waits for its cluster reports them too. All are zero if
// `progress` is null. Any thread.
std::string RejoinMetricsText(const node::rejoin::Progress* progress);

}  // namespace strata::rpc
