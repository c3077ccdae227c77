#pragma once

#include <string_view>
#include <vector>

#include "node/node.h"
#include "rpc/http/handler.h"

namespace strata::rpc::peer {

// The field that wraps a LeaseTimeToLiveRequest or its response in etcd's
// messages between members.
inline constexpr uint32_t kTimeToLiveField = 1;

// Both are followed by a learner's ID in decimal. The first promotes it, and
// needs an administrator's token while auth is on. The second is Strata's own:
// it changes nothing, and fails as the promotion would.
inline constexpr std::string_view kPromotePath = "/members/promote/";
inline constexpr std::string_view kCheckPromotionPath =
    "/members/check-promotion/";

// The peer port's paths other than raft's, as in etcd: /version, /members,
// /members/promote/ID, /members/hashkv, /downgrade/enabled, /leases and
// /leases/internal. `node` outlives them, as does the worker, where hashes are
// computed. Thread-safe.
std::vector<HttpRoute> MemberRoutes(node::Node* node, Loop* worker);

}  // namespace strata::rpc::peer
