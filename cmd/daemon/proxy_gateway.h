#ifndef STRATA_CMD_DAEMON_PROXY_GATEWAY_H_
#define STRATA_CMD_DAEMON_PROXY_GATEWAY_H_

#include <string>
#include <string_view>
#include <vector>

#include "cmd/daemon/proxy_commands.h"

namespace strata {

inline constexpr std::string_view kGatewayJob =
    "Pass TCP connections on to the members of a cluster, in turn.";

// Runs `stratad gateway start` until told to stop. Returns the exit code.
int RunGateway(const std::vector<std::string>& arguments,
               const ProxyProcess& process);

}  // namespace strata

#endif  // STRATA_CMD_DAEMON_PROXY_GATEWAY_H_
