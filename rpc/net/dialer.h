#pragma once

#include <functional>
#include <memory>

#include "base/loop.h"
#include "base/status.h"
#include "rpc/net/byte_stream.h"
#include "rpc/net/endpoint.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/tls.h"

namespace strata::rpc {

struct DialOptions {
  // For the lookup, the connection and the TLS handshake together.
  Duration timeout{};
  // If not 0, the handshake has this much time of its own instead.
  Duration handshake_timeout{};
  // The connection fails if the other end does not acknowledge data for this
  // long; 0: the system's default.
  Duration user_timeout{};
  TlsProtocols protocols = {.http_1_1 = false, .h2 = true};
};

// Makes one outgoing connection: looks up the name, connects, and completes the
// TLS handshake. If an address is silent for 300 ms, the next one, of the other
// IP version if there is any, is tried concurrently (RFC 8305).
//
// Bound to the thread. The destructor cancels.
class Dialer {
 public:
  using Done = std::function<void(StatusOr<std::unique_ptr<ByteStream>>)>;

  // `tls` may be null if the endpoint has no TLS. `done` is called once, never
  // inline, and may destroy the dialer.
  static std::unique_ptr<Dialer> Start(IoThread* thread,
                                       const Endpoint& endpoint,
                                       TlsContext* tls,
                                       const DialOptions& options, Done done);
  virtual ~Dialer() = default;

  // Whether it has failed because no process listens at the endpoint.
  virtual bool refused() const = 0;
};

}  // namespace strata::rpc
