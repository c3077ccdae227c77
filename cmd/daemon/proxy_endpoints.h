#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/status.h"
#include "cmd/daemon/proxy_commands.h"
#include "extras/proxy/discovery.h"

namespace strata::daemon {

// Creates the resolver for a proxy's DNS lookups.
StatusOr<std::unique_ptr<discovery::Dns>> NewProxyDns(
    const DiscoveryFlags& discovery);

// Returns the members' endpoints: from DNS if discovery is on and finds usable
// ones, else `given`. Blocks. InvalidArgument if there are none.
StatusOr<std::vector<proxy::FoundEndpoint>> ProxyEndpoints(
    const DiscoveryFlags& discovery, const std::string& ca_file,
    const std::vector<std::string>& given, Logger* logger);

// An address to listen on, as Listener::Open takes it: "host:port", or ":port"
// for all addresses.
StatusOr<std::string> ProxyListenAddress(const std::string& address);

}  // namespace strata::daemon
