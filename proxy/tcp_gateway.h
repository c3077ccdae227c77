#ifndef STRATA_PROXY_TCP_GATEWAY_H_
#define STRATA_PROXY_TCP_GATEWAY_H_

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "proxy/endpoint_picker.h"
#include "rpc/net/endpoint.h"

namespace strata::proxy {

struct GatewayEndpoint {
  rpc::Endpoint address = {};  // its `tls` is the client's matter
  EndpointShare share = {};
};

struct TcpGatewayOptions {
  std::string listen_address = "127.0.0.1:23790";
  std::vector<GatewayEndpoint> endpoints = {};
  // One that could not be reached rests for so long; then it is tried again,
  // until it answers.
  Duration retry_delay = std::chrono::minutes(1);
  // One that does not answer for so long cannot be reached.
  Duration connect_timeout = std::chrono::seconds(5);
  uint64_t random_seed = 0;
  Env* env = Env::Posix();
  Logger* logger = Logger::Null();
};

// `stratad gateway`: passes connections on to a cluster's members, without a
// look at what is in them, so TLS and auth are between client and member. Each
// end may close its half and go on to read. All of it is done on one thread;
// what waits on a connection is bounded by rpc/net/relay.h.
class TcpGateway {
 public:
  // Serves when it returns. Unavailable if the address cannot be listened on.
  static StatusOr<std::unique_ptr<TcpGateway>> Start(TcpGatewayOptions options);
  // Cuts off the connections there are.
  virtual ~TcpGateway() = default;

  virtual int port() const = 0;
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_TCP_GATEWAY_H_
