#ifndef STRATA_CMD_DAEMON_FLAGS_BOOTSTRAP_FLAGS_H_
#define STRATA_CMD_DAEMON_FLAGS_BOOTSTRAP_FLAGS_H_

#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/line/flags.h"
#include "discovery/discovery.h"

namespace strata::daemon {

// How a new member finds its cluster, other than by --initial-cluster.
struct BootstrapFlags {
  std::string srv_domain = {};  // --discovery-srv; empty: not by DNS
  std::string srv_name = {};
  std::string dns_servers = {};  // empty: the system's
  discovery::DiscoveryOptions discovery = {};

  bool by_discovery() const { return !discovery.endpoints.empty(); }
  bool any() const { return !srv_domain.empty() || by_discovery(); }
};

void AddBootstrapFlags(BootstrapFlags* target, line::Flags* flags);

// Rejects the combinations of bootstrap flags that etcd rejects.
Status CheckBootstrap(const BootstrapFlags& given, bool initial_cluster_given);

}  // namespace strata::daemon

#endif  // STRATA_CMD_DAEMON_FLAGS_BOOTSTRAP_FLAGS_H_
