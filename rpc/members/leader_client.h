#pragma once

#include <memory>

#include "node/node.h"
#include "rpc/peer/transport.h"

namespace strata::rpc::peer {

// Fetches the HashKV of a member of `cluster` from its peer port, trying `urls`
// in order. Fails with OutOfRange for a future or compacted revision, and with
// FailedPrecondition if the member is in another cluster. `reply` runs on the
// client's thread.
void AskHashKv(HttpClient* client, ClusterId cluster,
               std::vector<std::string> urls, Revision revision,
               std::function<void(StatusOr<node::MemberHash>)> reply,
               Duration extra_time = Duration::zero());

// Before this member takes part, compares its HashKV with all members that
// respond. A mismatch is FailedPrecondition, with etcd's text. Blocks.
Status CheckInitialHashes(node::Node* node, HttpClient* client, Logger* logger);

// Returns a client for the leader's peer port (member_routes.h, or etcd's).
// `transport` supplies the URLs and outlives the client. Thread-safe.
std::unique_ptr<node::LeaderClient> NewLeaderClient(PeerTransport* transport);

}  // namespace strata::rpc::peer
