#pragma once

#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/status.h"
#include "extras/proxy/endpoint_picker.h"
#include "rpc/discovery/dns.h"

namespace strata::proxy {

// A client endpoint from a DNS SRV record.
struct FoundEndpoint {
  std::string url = {};  // "https://db1.example.com.:2379"
  EndpointShare share = {};
};

// Implements --discovery-srv: returns the records of both
// _etcd-client-ssl._tcp.DOMAIN (https) and _etcd-client._tcp.DOMAIN (http).
// `suffix` is --discovery-srv-name. Blocks. Fails if there are no records.
StatusOr<std::vector<FoundEndpoint>> FindClientEndpoints(
    discovery::Dns* dns, const std::string& domain, const std::string& suffix);

// Returns the endpoints whose certificate is valid for `domain`, by `ca_file`
// or else the system's CAs. DNS responses can be forged, so others are used
// only with --insecure-discovery. Blocks.
StatusOr<std::vector<FoundEndpoint>> KeepSecure(
    std::vector<FoundEndpoint> endpoints, const std::string& domain,
    const std::string& ca_file, Env* env, Logger* logger);

}  // namespace strata::proxy
