#pragma once

#include "base/status.h"
#include "node/node.h"
#include "rpc/peer/transport.h"

namespace strata::server {

// Fails if another member of the node's cluster says that it runs a release of
// Strata that is too old to run beside. etcd passes, and so does a member that
// does not respond. Blocks for up to two seconds.
//
// It is called only at a start, so that an old member that appears later cannot
// stop those that run.
Status CheckPeerReleases(const node::Node& node,
                         rpc::peer::PeerTransport* transport);

}  // namespace strata::server
