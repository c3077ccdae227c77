#ifndef STRATA_CMD_DAEMON_CLIENT_PORTS_H_
#define STRATA_CMD_DAEMON_CLIENT_PORTS_H_

#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "cmd/daemon/flags/command_line.h"
#include "rpc/front.h"
#include "rpc/gateway/leader_streams.h"
#include "rpc/grpc/grpc_server.h"
#include "rpc/http/server.h"
#include "rpc/monitor/call_stats.h"
#include "rpc/monitor/certificate_monitor.h"
#include "rpc/monitor/client_requests.h"
#include "rpc/monitor/leader_monitor.h"
#include "rpc/monitor/metrics.h"
#include "rpc/monitor/plain_http.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/node_loops.h"
#include "rpc/net/tls.h"
#include "rpc/peer/stats.h"
#include "rpc/services.h"
#include "server/node/node.h"

namespace strata {

// Everything that clients connect to: the gRPC and HTTP servers, and the
// listeners in front of them.
class ClientPorts {
 public:
  // Dependencies, which must all outlive the ports.
  struct Parts {
    Node* node = nullptr;
    NodeLoops loops = {};
    Services* services = nullptr;
    Loop* timer = nullptr;   // times checks, looks for a leader
    Loop* worker = nullptr;  // long reads
    // Statistics of the other members; null if there are none.
    std::function<std::vector<peer::PeerStats>()> peers = nullptr;
    TlsContext* tls = nullptr;  // if a URL needs it
    const CertificateMonitor* certificates = nullptr;
    Logger* logger = Logger::Null();
  };

  // Binds the ports. Clients that connect wait until Open serves them.
  static StatusOr<Listeners> Listen(const StratadOptions& options,
                                    Logger* logger);
  // Starts serving. `listeners` must come from Listen with the same options.
  static StatusOr<std::unique_ptr<ClientPorts>> Open(
      const StratadOptions& options, const Parts& parts, Listeners listeners);
  ~ClientPorts();  // REQUIRES: Shutdown has returned

  // Stops listening and lets requests in flight finish.
  void Shutdown(Duration grace);

 private:
  ClientPorts(const StratadOptions& options, const Parts& parts);

  Status Start(const StratadOptions& options, Listeners listeners);
  std::vector<FrontAddress> Addresses(const StratadOptions& options) const;
  void LogServing(const StratadOptions& options) const;

  std::string MetricsPage() const;

  const Parts parts_;
  const std::vector<FeatureGate> features_;  // as in etcd at this level
  const bool handling_times_;                // reported in /metrics
  IoThread thread_{"front"};
  CallObserver calls_;
  ClientRequests client_requests_;
  LeaderStreams leader_streams_;
  PlainHttp plain_;
  std::unique_ptr<GrpcServer> grpc_;
  std::unique_ptr<HttpServer> http_;     // all paths
  std::unique_ptr<HttpServer> metrics_;  // --listen-metrics-urls
  std::unique_ptr<Front> front_;
  std::unique_ptr<LeaderMonitor> monitor_;
};

}  // namespace strata

#endif  // STRATA_CMD_DAEMON_CLIENT_PORTS_H_
