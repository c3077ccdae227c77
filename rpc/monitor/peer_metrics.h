#pragma once

#include <vector>

#include "base/types.h"
#include "rpc/monitor/metric_families.h"
#include "rpc/peer/stats.h"

namespace strata::rpc {

// Adds the metrics about other members, under etcd's names. Adds nothing if
// `peers` is empty.
void AddPeers(const std::vector<peer::PeerStats>& peers, MemberId self,
              Families* out);

// In seconds, with etcd's bounds, which double from 0.1 ms.
HistogramValue RoundTrips(const peer::PeerStats& peer);

}  // namespace strata::rpc
