#pragma once

#include <functional>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "node/cluster/rejoin/recovery_call.h"
#include "node/node.h"
#include "raft/shell/transport.h"
#include "rpc/api/unary.h"
#include "rpc/peer/stats.h"
#include "server/options.h"

// Handles a lost quorum in a running member: logs how to recover, and serves
// `stratactl cluster recover`.
namespace strata::server {

// The pointers outlive the calls, the login threads and the loop that use them.
struct QuorumDeps {
  const ServerOptions* options = nullptr;
  node::Node* node = nullptr;
  const raft::Transport* transport = nullptr;
  Logger* logger = nullptr;
  // Restarts the member with other options. Must not block.
  std::function<void(ServerOptions)> restart = nullptr;
  std::function<std::vector<rpc::peer::PeerStats>()> peers = nullptr;
  // archive::Service::NewestRevision; null without an archive.
  std::function<StatusOr<Revision>()> archived = nullptr;
};

// Warns twice a minute while the quorum is lost, until `loop` is destroyed.
void WatchQuorum(const QuorumDeps& deps, Loop* loop);

rpc::UnaryMethod RecoverMethod(const QuorumDeps& deps);

}  // namespace strata::server
