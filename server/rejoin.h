#pragma once

#include <functional>
#include <memory>

#include "base/status.h"
#include "node/cluster/rejoin/progress.h"
#include "node/cluster/rejoin/rejoin.h"
#include "server/options.h"
#include "server/server.h"

namespace strata::server {

// Connects one start of a cluster member to those before and after.
struct RejoinLink {
  node::rejoin::Start start = {};
  node::rejoin::Progress* progress = nullptr;
  // Set once the node is about to be opened. Earlier errors are final.
  bool prepared = false;
  node::rejoin::PeerState stopped = {};  // the node, when it was stopped
  // Starts the next node, with other options. Any thread; does not block.
  std::function<void(ServerOptions)> restart = nullptr;
};

// Starts one node. It reports through hooks.on_fatal that it must be replaced.
using StartOnce = std::function<StatusOr<std::unique_ptr<Server>>(
    const ServerOptions&, ServerHooks, RejoinLink*)>;

// Returns a Server that stops its node and starts another, on a thread of its
// own, whenever --auto-rejoin may heal it or an operator recovers the cluster.
// hooks.on_fatal gets the other failures. Only the first start uses
// hooks.pause.
StatusOr<std::unique_ptr<Server>> StartWithRejoin(ServerOptions options,
                                                  ServerHooks hooks,
                                                  StartOnce start_once);

}  // namespace strata::server
