#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "rpc/http/server.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/listener.h"
#include "rpc/net/tls.h"

namespace strata::rpc {

// An address and its servers. A connection's first bytes (inside TLS, if any)
// choose the server: HTTP/2 goes to the gRPC server, which also serves the HTTP
// paths, and everything else to the HTTP server.
struct PortMuxAddress {
  std::string address;  // as Listener::Open takes it
  // At least one of the two; borrowed.
  Http2Server* grpc = nullptr;
  HttpServer* http = nullptr;
  // At least one of the two; with both the first byte decides.
  bool plain = true;
  TlsContext* tls = nullptr;  // borrowed
};

struct PortMuxOptions {
  ListenOptions listen = {};
  // A connection is closed if its protocol is still unknown after this time,
  // including any handshake.
  Duration first_bytes_timeout = std::chrono::seconds(10);
  // Completes the log message "rejected connection on client endpoint".
  std::string endpoint = "client";
  // Whether a client's certificate must be for the address it connects from;
  // see AddressCheck.
  bool check_client_address = false;
  // Low-priority threads for TLS handshakes, started only if an address has
  // TLS. 0: handshakes run on the thread that accepts.
  int handshake_threads = 0;
};

// A port multiplexer: accepts connections, performs the TLS handshake, and
// hands each connection to its server, after which no traffic passes through
// here. An address whose handshakes queue up stops accepting until the threads
// have caught up.
class PortMux {
 public:
  // Is serving when it returns. `thread` accepts connections, and must outlive
  // the result. `listeners` correspond to `addresses`, in order; if empty, they
  // are opened here.
  static StatusOr<std::unique_ptr<PortMux>> Start(
      IoThread* thread, const PortMuxOptions& options,
      const std::vector<PortMuxAddress>& addresses, Listeners listeners = {});
  // Not on the thread.
  virtual ~PortMux() = default;

  // The port of each address, in order; 0 for a unix socket.
  virtual std::vector<int> ports() const = 0;

  // Stops listening, and closes the connections that have no server yet. Not on
  // the thread. The servers keep running, and are shut down afterwards.
  virtual void Shutdown() = 0;
};

}  // namespace strata::rpc
