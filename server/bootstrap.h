#pragma once

#include <string>

#include "base/logger.h"
#include "base/status.h"
#include "node/node.h"
#include "rpc/net/tls.h"
#include "server/options.h"

namespace strata::server {

// Finds a new member's cluster as the flags direct, and stores the initial
// cluster (with discovery, its token too) in `options`. Blocks until the other
// members have registered; `pause` says when to give up.
Status FindCluster(const BootstrapOptions& flags, const discovery::Pause& pause,
                   node::NodeOptions* options, Logger* logger);

// The name that other members' certificates must match. As in etcd, it is the
// --discovery-srv domain while that cluster bootstraps, if the cluster uses
// https and --peer-trusted-ca-file is not set. If empty, certificates must
// match the hosts of the members' URLs, as after a restart.
std::string PeerServerName(const BootstrapOptions& flags,
                           const std::string& initial_cluster,
                           const rpc::TlsOptions& tls);

}  // namespace strata::server
