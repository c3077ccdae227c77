#pragma once

#include <functional>

#include "base/loop.h"
#include "base/status.h"
#include "node/node.h"
#include "rpc/http/handler.h"
#include "server/options.h"
#include "server/peer_port.h"

// A member that finds an empty directory, and lists no peers, founds a cluster
// of one. If it has in fact lost its disk, that is a second cluster. Its only
// evidence is that its old peers keep dialing it for their raft streams, which
// nobody does to a member that has never had peers.
namespace strata::server {

// Listens at the peer URLs for as long as a peer takes to dial again, and fails
// if one does. Returns at once unless `node` is about to found a cluster of
// one, or WatchForOldPeers has stopped its last run. Creates nothing.
Status ListenForOldPeers(const ServerOptions& options,
                         const node::NodeOptions& node, PeerPort* port);

// Returns an observer of the requests for streams, which calls `on_fatal` if
// such a peer gets through only later. It is thread-safe. The pointers must
// outlive it, and `node` must be open.
std::function<void(const rpc::HttpRequest&)> WatchForOldPeers(
    const ServerOptions* options, node::Node* node, const Loop* clock,
    std::function<void(const Status&)> on_fatal);

}  // namespace strata::server
