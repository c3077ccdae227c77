#pragma once

#include <functional>
#include <vector>

#include "base/loop.h"
#include "node/node.h"
#include "rpc/http/handler.h"
#include "rpc/peer/stats.h"

namespace strata::console {

// This member's view of the cluster; it queries no other member. Each route is
// a GET, for any user. Ids are hexadecimal, other 64-bit numbers are text.
//
//   /console/members  {"self":"8e9e05c52164694d","leader":"8e9e05c52164694d",
//       "term":"2","last":17,"committed":17,"applied":17,"version":"3.5.30",
//       "cluster_version":"3.5.0","alarms":[{"member":"...","type":"NOSPACE"}],
//       "members":[{"id":"...","name":"a","learner":false,"reached":true,
//         "client_urls":["http://..."],"version":"3.5.30","match":17,
//         "round_trip":0.0004}]}
//       "match", the last entry that another member has, and its "version" are
//       known to the leader; "leader" is empty if there is none. Only a
//       member that is reached has a "round_trip".
//   /console/leases   {"total":3,"leases":[{"id":"7587848","ttl":60,"keys":1,
//       "left":42}]}
//       At most 200, at the leader those that end first; only there is "left"
//       known, in seconds. The caller must be allowed to read all their keys.
//
// `node` and `worker` outlive the routes. `peers`, which may be null, is called
// on any thread.
std::vector<rpc::HttpRoute> ClusterRoutes(
    node::Node* node, Loop* worker,
    std::function<std::vector<rpc::peer::PeerStats>()> peers);

}  // namespace strata::console
