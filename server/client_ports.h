#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/loop/stall_watch.h"
#include "base/status.h"
#include "extras/archive/writer/service.h"
#include "extras/console/console.h"
#include "node/cluster/rejoin/progress.h"
#include "node/node.h"
#include "rpc/callers/caller_metrics.h"
#include "rpc/callers/gate.h"
#include "rpc/gateway/leader_streams.h"
#include "rpc/grpc/grpc_server.h"
#include "rpc/http/client.h"
#include "rpc/http/server.h"
#include "rpc/monitor/call_stats.h"
#include "rpc/monitor/certificate_monitor.h"
#include "rpc/monitor/client_requests.h"
#include "rpc/monitor/leader_monitor.h"
#include "rpc/monitor/metrics.h"
#include "rpc/monitor/plain_http.h"
#include "rpc/net/io_pool.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/node_loops.h"
#include "rpc/net/tls.h"
#include "rpc/peer/stats.h"
#include "rpc/port_mux.h"
#include "rpc/services.h"
#include "server/options.h"
#include "server/server.h"

namespace strata::server {

class LogOpener;

// Everything that clients connect to: the gRPC and HTTP servers, and the
// listeners in front of them.
class ClientPorts {
 public:
  // Dependencies, which must all outlive the call of Shutdown.
  struct Parts {
    node::Node* node = nullptr;
    rpc::NodeLoops loops = {};
    rpc::Services* services = nullptr;
    Loop* timer = nullptr;         // timed calls, leader monitor
    Loop* health_timer = nullptr;  // never waits for the disk
    const StallWatch* stalls = nullptr;
    Loop* worker = nullptr;                  // long reads
    console::Recorder* recorder = nullptr;   // Shutdown stops it
    rpc::HttpClient* peer_client = nullptr;  // null: single-node
    // Statistics of the other members; null if there are none.
    std::function<std::vector<rpc::peer::PeerStats>()> peers = nullptr;
    rpc::TlsContext* tls = nullptr;  // if a URL needs it
    const rpc::TlsContext* peer_tls = nullptr;
    const rpc::CertificateMonitor* certificates = nullptr;
    Logger* logger = Logger::Null();
    const node::rejoin::Progress* rejoin = nullptr;  // with --auto-rejoin
    archive::Service* archive = nullptr;             // null: none
    const ServerExtension* extension = nullptr;      // may be null
    const LogOpener* log_opener = nullptr;           // null: no shared log
    std::vector<rpc::UnaryMethod> more_methods = {};
    rpc::AuditLog* audit = nullptr;  // null: none; outlives the ports
  };

  // Binds the ports. Clients that connect wait until Open serves them.
  static StatusOr<rpc::Listeners> Listen(const ServerOptions& options,
                                         Logger* logger);
  // Starts serving. `listeners` must come from Listen with the same options.
  static StatusOr<std::unique_ptr<ClientPorts>> Open(
      const ServerOptions& options, const Parts& parts,
      rpc::Listeners listeners);
  // REQUIRES: Shutdown has returned, and the node and the timers have stopped.
  // Until then, they may reply to HTTP requests whose clients have
  // disconnected.
  ~ClientPorts();

  // Stops listening, and lets requests in flight finish for about `grace`.
  void Shutdown(Duration grace);

 private:
  ClientPorts(const ServerOptions& options, const Parts& parts);

  std::vector<rpc::UnaryMethod> Methods(const ServerOptions& options);
  std::vector<rpc::StreamMethod> Streams();
  Status Start(const ServerOptions& options, rpc::Listeners listeners);
  std::vector<rpc::PortMuxAddress> Addresses(
      const ServerOptions& options) const;
  void LogServing(const ServerOptions& options) const;

  console::ConsoleOptions Console(const ServerOptions& options);
  std::string MetricsPage();
  Status CheckProgress() const;

  const Parts parts_;
  const std::vector<rpc::FeatureGate> features_;  // as in etcd at this level
  const bool handling_times_;                     // reported in /metrics
  rpc::IoThread thread_{"front"};
  const rpc::IoPool http_threads_;
  rpc::CallObserver calls_;
  rpc::CallerGate gate_;
  rpc::CallerMetrics caller_metrics_;
  rpc::ClientRequests client_requests_;
  rpc::LeaderStreams leader_streams_;
  std::unique_ptr<Loop> monitor_reader_ = NewThreadedLoop("monitor");
  rpc::PlainHttp plain_;
  std::unique_ptr<rpc::GrpcServer> grpc_;
  std::unique_ptr<rpc::HttpServer> http_;     // all paths
  std::unique_ptr<rpc::HttpServer> metrics_;  // --listen-metrics-urls
  std::unique_ptr<rpc::PortMux> mux_;
  std::unique_ptr<rpc::LeaderMonitor> monitor_;
};

}  // namespace strata::server
