#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/status.h"
#include "rpc/net/byte_stream.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/socket.h"
#include "rpc/net/tls.h"
#include "rpc/x509/identity.h"

namespace strata::rpc {

// A connection with TLS. Bound to an IoThread.
class TlsStream : public ByteStream {
 public:
  // Receives the result of TlsSession::Handshake.
  using Done = std::function<void(const Status&)>;

  // Acts as the server. Takes ownership of the socket.
  static std::unique_ptr<TlsStream> Server(
      IoThread* thread, int fd, std::shared_ptr<const TlsConfig> config,
      const TlsProtocols& protocols);
  // Acts as the client of `host`, a name or an address, and offers the given
  // protocols, if any.
  static std::unique_ptr<TlsStream> Client(
      IoThread* thread, int fd, std::shared_ptr<const TlsConfig> config,
      const std::string& host,
      const TlsProtocols& protocols = {.http_1_1 = false, .h2 = false});
  // Continues a session on `fd` that is past its handshake. Takes the socket.
  static std::unique_ptr<TlsStream> Established(
      IoThread* thread, int fd, std::unique_ptr<TlsSession> session);

  // Call this first. `done` is called once, unless the stream is closed before.
  virtual void Handshake(Done done) = 0;

  // After Handshake: the names in the peer's verified certificate, if any.
  virtual x509::Identity peer_identity() const = 0;
  // Releases the connection, with the bytes already read from it. No other
  // method may be called afterwards.
  virtual std::unique_ptr<Socket> Release(std::string first_bytes) = 0;
};

}  // namespace strata::rpc
