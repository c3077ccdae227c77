#ifndef STRATA_RPC_GATEWAY_PATHS_H_
#define STRATA_RPC_GATEWAY_PATHS_H_

#include <string>
#include <string_view>
#include <vector>

namespace strata::rpc {

// Returns the gateway paths of a gRPC method: "/v3/kv/range" for
// "/etcdserverpb.KV/Range". Some methods have two, or none.
std::vector<std::string> GatewayPaths(std::string_view method);

}  // namespace strata::rpc

#endif  // STRATA_RPC_GATEWAY_PATHS_H_
