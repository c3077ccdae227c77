#pragma once

#include <string>
#include <vector>

#include "base/logger.h"
#include "base/status.h"
#include "rpc/discovery/dns.h"

namespace strata::discovery {

// --discovery-srv: the members of a new cluster are the SRV targets of both
// _etcd-server-ssl._tcp.DOMAIN (https) and _etcd-server._tcp.DOMAIN (http).
struct SrvRequest {
  std::string domain = {};
  std::string service_suffix = {};  // --discovery-srv-name: "_etcd-server-NAME"
  std::string name = {};            // of this member
  std::vector<std::string> advertise_peer_urls = {};
};

// Returns the cluster in the format of --initial-cluster. This member is the
// record whose address matches one of its advertised URLs. The others' names
// are unknown, so they are named 0, 1 and so on. Blocks. Errors match etcd's.
StatusOr<std::string> FindSrvCluster(Dns* dns, const SrvRequest& request,
                                     Logger* logger);

}  // namespace strata::discovery
