#pragma once

#include <memory>

#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/driver/target.h"

namespace strata::bench {

// A cluster as the target of the key-value workloads. Reads are linearizable.
// `in_flight` selects the default number of connections.
//
// If the server is the echo, the target keeps the data itself, and the server
// only receives and sends as many bytes as a store would.
StatusOr<std::unique_ptr<Target>> OpenClusterTarget(const ClusterSpec& spec,
                                                    uint32_t in_flight,
                                                    Monitor* monitor);

}  // namespace strata::bench
