#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "node/cluster/rejoin/protocol.h"
#include "node/cluster/rejoin/rejoin.h"
#include "node/node.h"
#include "rpc/http/client.h"
#include "rpc/http/handler.h"

// node/cluster/rejoin/protocol.h over the peer port. Thread-safe.
namespace strata::rpc::peer {

// GET describes the member, and POST applies for an id. A refusal has status
// 200 too, and its reason in the body.
inline constexpr std::string_view kRejoinPath = "/members/rejoin";

// `tls_verifies_peers`: every TLS connection has shown a trusted certificate.
HttpRoute RejoinRoute(node::rejoin::Rejoin* rejoin, bool tls_verifies_peers);
// For a member without --auto-rejoin, which refuses all applications.
HttpRoute RejoinDisabledRoute(node::Node* node);
// For a member that runs no node yet. Raft's paths reveal which members dial
// it.
std::vector<HttpRoute> WaitingRoutes(node::rejoin::Rejoin* rejoin);

std::unique_ptr<node::rejoin::Network> NewRejoinNetwork(HttpClient* client);

}  // namespace strata::rpc::peer
