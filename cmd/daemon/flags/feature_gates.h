#pragma once

#include <string>
#include <vector>

#include "cmd/daemon/flags/command_line.h"
#include "rpc/monitor/metrics.h"

namespace strata::daemon {

// Applies --feature-gates of etcd 3.6 and later: "LeaseCheckpoint=true,...".
// Gates with no counterpart here are ignored. Unknown gates and non-boolean
// values are rejected with etcd's messages.
Status TakeFeatureGates(const std::string& gates, StratadOptions* options);

// The state of each gate that has an effect here, whichever flag set it. Takes
// `options` by value because the gates' accessors are not const.
std::vector<rpc::FeatureGate> FeatureGatesOf(StratadOptions options);

}  // namespace strata::daemon
