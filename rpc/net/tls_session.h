#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "base/status.h"
#include "rpc/net/byte_stream.h"
#include "rpc/net/tls.h"
#include "rpc/x509/identity.h"

struct ssl_st;

namespace strata::rpc {

// One end of TLS on a socket that it borrows. It never blocks, so one thread
// may perform the handshake and others serve the connection. Thread-safe.
class TlsSession {
 public:
  using Result = ByteStream::Result;

  // The server's end.
  TlsSession(int fd, std::shared_ptr<const TlsConfig> config,
             const TlsProtocols& protocols);
  // The client's end, for a connection to `host`, a name or an address.
  TlsSession(int fd, std::shared_ptr<const TlsConfig> config,
             const TlsProtocols& protocols, const std::string& host);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Advances the handshake as far as possible; returns true once it is
  // complete. An error says why it failed. It is Unavailable, except that a
  // server gets Aborted if the client just closed the connection.
  StatusOr<bool> Handshake();
  // The names in the peer's verified certificate, if it sent one.
  x509::Identity peer_identity() const;

  // A short read means that no more bytes had arrived.
  Result Read(char* into, size_t size);
  // The next call must begin with all the bytes that this one did not take: a
  // part of them may be encrypted already.
  Result Write(std::string_view bytes);
  // After kFailed or kEnd: why.
  Status failure() const;

  // What the next Handshake or Read has to wait for. kNothing: the session has
  // buffered bytes, or the end of input, that polling would not report.
  enum class Need { kNothing, kReadable, kWritable };
  Need need() const;

  // Sends close_notify, if the socket's buffer has space.
  void EndWrite();
  // The socket is not touched any more, and every call fails.
  void Detach();

 private:
  struct Wire;

  void Attach(ssl_ctx_st* context) REQUIRES(mutex_);
  // Maps the `result` of an unsuccessful OpenSSL call to an outcome.
  ByteStream::Outcome Judge(int result) REQUIRES(mutex_);
  // Describes OpenSSL's latest error, and clears it.
  Status Explain() REQUIRES(mutex_);
  std::string ExplainAlert(int alert) const REQUIRES(mutex_);
  Status ExplainClose() const REQUIRES(mutex_);

  const std::shared_ptr<const TlsConfig> config_;

  mutable Mutex mutex_;
  const std::unique_ptr<Wire> wire_ PT_GUARDED_BY(mutex_);
  TlsHandshake handshake_ GUARDED_BY(mutex_);
  ssl_st* ssl_ GUARDED_BY(mutex_) = nullptr;
  bool dead_ GUARDED_BY(mutex_) = false;  // OpenSSL must not be called again
  Status failure_ GUARDED_BY(mutex_);
  bool established_ GUARDED_BY(mutex_) = false;  // the handshake is complete
  bool has_read_ GUARDED_BY(mutex_) = false;     // application data
  Need need_ GUARDED_BY(mutex_) = Need::kReadable;
};

}  // namespace strata::rpc
