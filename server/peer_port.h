#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/loop.h"
#include "base/loop/combining_loop.h"
#include "node/node.h"
#include "rpc/http/server.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/tls.h"
#include "rpc/peer/transport.h"
#include "rpc/port_mux.h"
#include "server/bootstrap.h"
#include "server/options.h"

namespace strata::server {

// Connects a member to its cluster: the transport to the other members and the
// port that they dial. Created before the node, serves once the node is open,
// and is shut down after the node has stopped.
class PeerPort {
 public:
  // The route at which peers request their raft streams.
  static constexpr char kStreams[] = "/raft/stream/";

  // Checks that the peer URLs can be bound, then releases them. Until the node
  // can respond, a refused connection tells peers more than a long wait.
  static Status CheckFree(const ServerOptions& options);
  // A new member first finds its cluster, fetches the member list if it is
  // joining, and stores the results in `node`. Blocks; `pause` says when to
  // give up. `node_loop` must outlive the port. If `rejoin` is set, it decides
  // how the member joins.
  static StatusOr<std::unique_ptr<PeerPort>> Prepare(
      const ServerOptions& options, const discovery::Pause& pause,
      CombiningLoop* node_loop, node::NodeOptions* node, Logger* logger,
      const std::function<Status(PeerPort*)>& rejoin);
  ~PeerPort();

  // Adds the parts of the port that the node needs to `world`.
  void AddTo(node::NodeDeps* world);

  // Whether another member of node.initial_cluster responds. Blocks.
  bool ListedPeerRuns(const node::NodeOptions& node);

  // Compares the node's hash with its peers'. Optional; call before Serve.
  Status CheckHashes(node::Node* node);
  // Sets the transport's identity and listens. Slow requests run on `worker`.
  // `routes` are served in addition to raft's and the members'. `on_stream`
  // sees each request for a stream first, on any thread.
  Status Serve(const std::vector<ListenUrl>& urls, node::Node* node,
               Loop* worker, std::vector<rpc::HttpRoute> routes,
               const std::function<void(const rpc::HttpRequest&)>& on_stream);
  // Serves only `routes`, until Shutdown.
  Status Listen(const std::vector<ListenUrl>& urls,
                std::vector<rpc::HttpRoute> routes);
  // Stops serving. Call before the node is destroyed.
  void Shutdown();

  // The log's loop, which AddTo gives to the node.
  CombiningLoop* log() { return &log_; }

  rpc::peer::PeerTransport* transport() const { return transport_.get(); }
  node::LeaderClient* leader_client() const { return leader_client_.get(); }

  // Null if no peer URL is https.
  rpc::TlsContext* tls() const { return tls_.get(); }

  std::vector<rpc::peer::PeerStats> Stats() const {
    return transport_->Stats();
  }

 private:
  PeerPort(std::unique_ptr<rpc::TlsContext> tls, CombiningLoop* node_loop,
           Logger* logger, const node::SnapshotSendOptions& snapshots);

  const std::unique_ptr<rpc::TlsContext> tls_;  // null: no https
  Logger* const logger_;
  // For a member that is not yet in its own members table: one that joins, or a
  // founder that has not applied its first entries.
  std::vector<std::string> initial_urls_;
  bool reuse_port_ = false;
  bool check_addresses_ = false;
  CombiningLoop log_{"log"};
  const std::unique_ptr<rpc::peer::PeerTransport> transport_;
  const std::unique_ptr<node::LeaderClient> leader_client_;
  const std::unique_ptr<Loop> heartbeats_ = NewThreadedLoop("heartbeats");
  rpc::IoThread thread_{"peer-port"};
  std::unique_ptr<rpc::HttpServer> server_;
  std::unique_ptr<rpc::PortMux> mux_;
};

}  // namespace strata::server
