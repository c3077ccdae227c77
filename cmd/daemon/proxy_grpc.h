#ifndef STRATA_CMD_DAEMON_PROXY_GRPC_H_
#define STRATA_CMD_DAEMON_PROXY_GRPC_H_

#include <string>
#include <string_view>
#include <vector>

#include "cmd/daemon/proxy_commands.h"

namespace strata {

inline constexpr std::string_view kGrpcProxyJob =
    "Serve the API to clients, and have the members of a cluster answer.";

// Runs `stratad grpc-proxy start` until told to stop. Returns the exit code.
int RunGrpcProxy(const std::vector<std::string>& arguments,
                 const ProxyProcess& process);

}  // namespace strata

#endif  // STRATA_CMD_DAEMON_PROXY_GRPC_H_
