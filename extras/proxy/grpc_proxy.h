#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "extras/proxy/members.h"
#include "rpc/grpc/grpc_options.h"
#include "rpc/net/tls.h"
#include "rpc/port_mux.h"
#include "strata/client_options.h"

namespace strata::proxy {

struct GrpcProxyOptions {
  std::string listen_address = "127.0.0.1:23790";
  rpc::TlsContext* tls = nullptr;  // for clients; null: plaintext
  // An additional address that serves only the HTTP paths, with optional TLS.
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
  // How often to refresh the members' URLs; 0: never.
  Duration sync_interval{};

  proxy::AdvertiseOptions advertise = {};  // no address: the members' own
  std::string key_prefix = {};
  bool ordered_reads = false;
  Logger* logger = Logger::Null();
};

// `stratad grpc-proxy`: serves the whole API by forwarding calls to members. It
// coalesces watchers of the same range and lease keep-alive streams, and
// briefly caches serializable reads. It forwards tokens, so the members
// authenticate the callers.
class GrpcProxy {
 public:
  // Starts serving, even if no member is reachable.
  static StatusOr<std::unique_ptr<GrpcProxy>> Start(GrpcProxyOptions options);
  virtual ~GrpcProxy() = default;  // REQUIRES: Shutdown has returned

  // The client port, followed by the metrics ports.
  virtual std::vector<int> ports() const = 0;

  // Waits up to `grace` for the calls in flight, then cancels the rest.
  virtual void Shutdown(Duration grace) = 0;
};

}  // namespace strata::proxy
