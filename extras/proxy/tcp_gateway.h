#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "extras/proxy/endpoint_picker.h"
#include "rpc/net/endpoint.h"

namespace strata::proxy {

struct GatewayEndpoint {
  rpc::Endpoint address = {};  // its `tls` is ignored
  EndpointShare share = {};
};

struct TcpGatewayOptions {
  std::string listen_address = "127.0.0.1:23790";
  std::vector<GatewayEndpoint> endpoints = {};
  // The interval between probes of an unreachable endpoint.
  Duration retry_delay = std::chrono::minutes(1);
  // After this long, an endpoint counts as unreachable.
  Duration connect_timeout = std::chrono::seconds(5);
  uint64_t random_seed = 0;
  Env* env = Env::Posix();
  Logger* logger = Logger::Null();
};

// `stratad gateway`: relays TCP connections to members without inspecting them,
// so TLS and authentication are end to end. Supports half-closed connections.
// Runs on one thread; rpc/net/relay.h bounds the buffers.
class TcpGateway {
 public:
  // Starts serving. Unavailable if the address cannot be bound.
  static StatusOr<std::unique_ptr<TcpGateway>> Start(TcpGatewayOptions options);
  // Closes all connections.
  virtual ~TcpGateway() = default;

  virtual int port() const = 0;
};

}  // namespace strata::proxy
