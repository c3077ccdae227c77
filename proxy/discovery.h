#ifndef STRATA_PROXY_DISCOVERY_H_
#define STRATA_PROXY_DISCOVERY_H_

#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/status.h"
#include "discovery/dns.h"
#include "proxy/endpoint_picker.h"

namespace strata::proxy {

// Where a cluster serves its clients, as DNS says it.
struct FoundEndpoint {
  std::string url = {};  // "https://db1.example.com.:2379"
  EndpointShare share = {};
};

// --discovery-srv: what is at _etcd-client-ssl._tcp.DOMAIN (https) and at
// _etcd-client._tcp.DOMAIN (http), together; `suffix` is --discovery-srv-name.
// Blocks. An error if neither has any.
StatusOr<std::vector<FoundEndpoint>> FindClientEndpoints(
    discovery::Dns* dns, const std::string& domain, const std::string& suffix);

// Those of `endpoints` that show a certificate for `domain`, of the authority
// in `ca_file` or, if that is empty, of one that the system trusts. Without
// --insecure-discovery no other is used, because anybody may have answered for
// DNS. Blocks.
StatusOr<std::vector<FoundEndpoint>> KeepSecure(
    std::vector<FoundEndpoint> endpoints, const std::string& domain,
    const std::string& ca_file, Env* env, Logger* logger);

}  // namespace strata::proxy

#endif  // STRATA_PROXY_DISCOVERY_H_
