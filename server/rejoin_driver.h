#pragma once

#include <functional>
#include <memory>

#include "base/loop.h"
#include "base/status.h"
#include "node/cluster/rejoin/rejoin.h"
#include "rpc/http/handler.h"
#include "rpc/net/tls.h"
#include "server/options.h"
#include "server/peer_port.h"
#include "server/rejoin.h"
#include "server/server.h"

namespace strata::server {

// Runs node::rejoin::Rejoin for one start of a node, on a thread of its own
// and over the peer port. Used by one thread. The arguments of the constructor
// outlive it; the port must be shut down before it is destroyed.
class RejoinDriver {
 public:
  RejoinDriver(const ServerOptions* options, const ServerHooks* hooks,
               RejoinLink* link)
      : options_(options), hooks_(hooks), link_(link) {}
  ~RejoinDriver();

  // Blocks until `node` describes a member that may open its directory. While
  // it waits, it serves `port`, and /livez and /metrics on the metrics URLs.
  Status Prepare(PeerPort* port, rpc::TlsContext* client_tls,
                 node::NodeOptions* node);
  // Returns the route that `port` has to serve from now on.
  rpc::HttpRoute Attach(PeerPort* port, node::Node* node, Loop* hasher);
  void Detach();

 private:
  const ServerOptions* const options_;
  const ServerHooks* const hooks_;
  RejoinLink* const link_;
  const std::unique_ptr<Loop> loop_ = NewThreadedLoop("rejoin");
  std::unique_ptr<node::rejoin::Network> network_;
  std::unique_ptr<node::rejoin::Rejoin> rejoin_;  // bound to loop_
};

}  // namespace strata::server
