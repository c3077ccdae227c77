#ifndef STRATA_RPC_FRONT_H_
#define STRATA_RPC_FRONT_H_

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "rpc/grpc/grpc_server.h"
#include "rpc/http/server.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/listener.h"
#include "rpc/net/tls.h"

namespace strata::rpc {

// One address and what is served there. By the first bytes of a connection:
// those of HTTP/2 go to gRPC's server, which has the paths of the HTTP server
// too, others to the HTTP server; with TLS, by what comes inside.
struct FrontAddress {
  std::string address;  // as Listener::Open takes it
  // At least one of the two; borrowed.
  GrpcServer* grpc = nullptr;
  HttpServer* http = nullptr;
  // At least one of the two; with both the first byte decides.
  bool plain = true;
  TlsContext* tls = nullptr;  // borrowed
};

struct FrontOptions {
  ListenOptions listen = {};
  // A connection that has not shown by then what it is, after its handshake if
  // there is one, is closed.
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

// Listens, makes the handshake of TLS, and gives each connection to the server
// it is for. Nothing of it comes through here after that. An address whose
// handshakes queue up stops accepting until the threads have caught up.
class Front {
 public:
  // Listens and serves when it returns. `thread` accepts, and must outlive
  // it. `listeners` are those of the addresses, in their order; without any it
  // opens them.
  static StatusOr<std::unique_ptr<Front>> Start(
      IoThread* thread, const FrontOptions& options,
      const std::vector<FrontAddress>& addresses, Listeners listeners = {});
  // Not on the thread.
  virtual ~Front() = default;

  // The port of each address, in their order; 0 of a unix socket.
  virtual std::vector<int> ports() const = 0;

  // Listens no more, and closes the connections that are nobody's yet. Not on
  // the thread. The servers go on, and are shut down after it.
  virtual void Shutdown() = 0;
};

}  // namespace strata::rpc

#endif  // STRATA_RPC_FRONT_H_
