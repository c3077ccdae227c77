#include "cmd/daemon/proxy_endpoints.h"

#include <chrono>
#include <memory>
#include <utility>

#include "base/env.h"
#include "base/format.h"

namespace strata::daemon {
namespace {

// Timeout of one query to one DNS server.
constexpr Duration kEndpointsDnsTimeout = std::chrono::seconds(2);

StatusOr<std::vector<proxy::FoundEndpoint>> Discover(
    const DiscoveryFlags& discovery, const std::string& ca_file,
    Logger* logger) {
  ASSIGN_OR_RETURN(const auto dns, NewProxyDns(discovery));
  ASSIGN_OR_RETURN(std::vector<proxy::FoundEndpoint> found,
                   proxy::FindClientEndpoints(dns.get(), discovery.domain,
                                              discovery.suffix));
  for (const proxy::FoundEndpoint& endpoint : found) {
    logger->Info(
        "discovered an endpoint from SRV",
        {{"srv-server", discovery.domain}, {"endpoint", endpoint.url}});
  }
  if (discovery.insecure) return found;
  return proxy::KeepSecure(std::move(found), discovery.domain, ca_file,
                           Env::Posix(), logger);
}

}  // namespace

StatusOr<std::unique_ptr<discovery::Dns>> NewProxyDns(
    const DiscoveryFlags& discovery) {
  return discovery::Dns::New(discovery.dns_servers, kEndpointsDnsTimeout);
}

StatusOr<std::vector<proxy::FoundEndpoint>> ProxyEndpoints(
    const DiscoveryFlags& discovery, const std::string& ca_file,
    const std::vector<std::string>& given, Logger* logger) {
  std::vector<proxy::FoundEndpoint> endpoints;
  if (!discovery.domain.empty()) {
    ASSIGN_OR_RETURN(endpoints, Discover(discovery, ca_file, logger));
  }
  if (endpoints.empty()) {
    for (const std::string& url : given) endpoints.push_back({.url = url});
  }
  if (endpoints.empty()) return InvalidArgumentError("no endpoints found");
  return endpoints;
}

StatusOr<std::string> ProxyListenAddress(const std::string& address) {
  if (address.rfind(':') == std::string::npos) {
    return InvalidArgumentError(
        Format("--listen-addr {}: missing port in address", address));
  }
  return address.starts_with(':') ? "[::]" + address : address;
}

}  // namespace strata::daemon
