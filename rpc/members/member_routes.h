#ifndef STRATA_RPC_MEMBERS_MEMBER_ROUTES_H_
#define STRATA_RPC_MEMBERS_MEMBER_ROUTES_H_

#include <vector>

#include "rpc/http/handler.h"
#include "server/node/node.h"

namespace strata::peer {

// The field that wraps a LeaseTimeToLiveRequest or its response in etcd's
// messages between members.
inline constexpr uint32_t kTimeToLiveField = 1;

// The paths of the peer port beside raft's, as etcd has them: /version,
// /members, /members/promote/ID, /members/hashkv,
// /downgrade/enabled, /leases and /leases/internal.
// `node` outlives them, as does the worker, where hashes are computed.
// Thread-safe.
std::vector<HttpRoute> MemberRoutes(Node* node, Loop* worker);

}  // namespace strata::peer

#endif  // STRATA_RPC_MEMBERS_MEMBER_ROUTES_H_
