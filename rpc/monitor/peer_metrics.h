#ifndef STRATA_RPC_MONITOR_PEER_METRICS_H_
#define STRATA_RPC_MONITOR_PEER_METRICS_H_

#include <vector>

#include "base/types.h"
#include "rpc/monitor/metric_families.h"
#include "rpc/peer/stats.h"

namespace strata::rpc {

// Adds the metrics about other members, under etcd's names. Adds nothing if
// `peers` is empty.
void AddPeers(const std::vector<peer::PeerStats>& peers, MemberId self,
              Families* out);

}  // namespace strata::rpc

#endif  // STRATA_RPC_MONITOR_PEER_METRICS_H_
