#ifndef STRATA_PROXY_GRPC_PROXY_H_
#define STRATA_PROXY_GRPC_PROXY_H_

#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "proxy/members.h"
#include "rpc/front.h"
#include "rpc/grpc/grpc_options.h"
#include "rpc/net/tls.h"
#include "strata/client_options.h"

namespace strata::proxy {

struct GrpcProxyOptions {
  std::string listen_address = "127.0.0.1:23790";
  rpc::TlsContext* tls = nullptr;  // for clients; null: without
  // More places for the paths of HTTP alone; null TLS: without.
  struct MetricsAddress {
    std::string address;
    rpc::TlsContext* tls = nullptr;
  };
  std::vector<MetricsAddress> metrics = {};
  rpc::GrpcServerOptions grpc = {};

  // Its user serves only the proxy's own requests, never those of clients.
  ClientOptions cluster = {};
  // For the members' metrics; null: no member has https.
  rpc::TlsContext* cluster_tls = nullptr;
  // Learns the members' URLs from the cluster so often; 0: never.
  Duration sync_interval{};

  proxy::AdvertiseOptions advertise = {};  // no address: the members' own
  std::string key_prefix = {};
  bool ordered_reads = false;
  Logger* logger = Logger::Null();
};

// `stratad grpc-proxy`: serves the whole API, and has the members answer. Many
// watchers of a range are one at the cluster, and so are many that keep leases
// alive; a serializable read may be answered from what the same caller was told
// a moment ago. Who calls is for the members to say: tokens are passed on.
class GrpcProxy {
 public:
  // Serves when it returns, also while no member can be reached.
  static StatusOr<std::unique_ptr<GrpcProxy>> Start(GrpcProxyOptions options);
  virtual ~GrpcProxy() = default;  // REQUIRES: Shutdown has returned

  // Of the listen address, then of those of the metrics.
  virtual std::vector<int> ports() const = 0;

  // Lets what is being served end, and cuts off what has not after `grace`.
  virtual void Shutdown(Duration grace) = 0;
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_GRPC_PROXY_H_
