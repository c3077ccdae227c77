#include "rpc/net/tls_stream.h"

#include <string_view>
#include <utility>

#include "base/lifetime.h"
#include "rpc/net/tls_session.h"

namespace strata::rpc {
namespace {

// A TlsSession, plus a PlainStream that waits for its socket.
class SessionStream : public TlsStream {
 public:
  SessionStream(IoThread* thread, int fd, std::unique_ptr<TlsSession> session)
      : thread_(thread),
        socket_(NewPlainStream(thread, fd)),
        session_(std::move(session)) {}

  void Handshake(Done done) override {
    const StatusOr<bool> finished = session_->Handshake();
    if (!finished.ok() || *finished) return done(finished.status());
    AwaitRead([this, done = std::move(done)] { Handshake(done); });
  }

  Result Read(char* into, size_t size) override {
    return session_->Read(into, size);
  }
  Result Write(std::string_view bytes) override {
    return session_->Write(bytes);
  }
  Status failure() const override { return session_->failure(); }

  void AwaitRead(Ready ready) override {
    switch (session_->need()) {
      case TlsSession::Need::kReadable:
        return socket_->AwaitRead(std::move(ready));
      case TlsSession::Need::kWritable:
        return socket_->AwaitWrite(std::move(ready));
      case TlsSession::Need::kNothing:
        thread_->Post(lifetime_.Guard(std::move(ready)));
    }
  }

  // Without renegotiation no write waits for a read.
  void AwaitWrite(Ready ready) override {
    socket_->AwaitWrite(std::move(ready));
  }

  void EndWrite() override {
    session_->EndWrite();
    socket_->EndWrite();
  }

  void Close() override {
    session_->Detach();
    lifetime_.End();
    socket_->Close();
  }

  x509::Identity peer_identity() const override {
    return session_->peer_identity();
  }

  std::unique_ptr<Socket> Release(std::string first_bytes) override {
    lifetime_.End();
    return std::make_unique<Socket>(socket_->Release(), std::move(session_),
                                    std::move(first_bytes));
  }

 private:
  IoThread* const thread_;
  const std::unique_ptr<PlainStream> socket_;
  std::unique_ptr<TlsSession> session_;
  Lifetime lifetime_;
};

}  // namespace

std::unique_ptr<TlsStream> TlsStream::Server(
    IoThread* thread, int fd, std::shared_ptr<const TlsConfig> config,
    const TlsProtocols& protocols) {
  return std::make_unique<SessionStream>(
      thread, fd,
      std::make_unique<TlsSession>(fd, std::move(config), protocols));
}

std::unique_ptr<TlsStream> TlsStream::Client(
    IoThread* thread, int fd, std::shared_ptr<const TlsConfig> config,
    const std::string& host, const TlsProtocols& protocols) {
  return std::make_unique<SessionStream>(
      thread, fd,
      std::make_unique<TlsSession>(fd, std::move(config), protocols, host));
}

std::unique_ptr<TlsStream> TlsStream::Established(
    IoThread* thread, int fd, std::unique_ptr<TlsSession> session) {
  return std::make_unique<SessionStream>(thread, fd, std::move(session));
}

}  // namespace strata::rpc
