#include "rpc/net/tls_session.h"

#include <openssl/ssl.h>

#include <utility>

#include "base/check.h"
#include "rpc/net/openssl.h"

namespace strata {
namespace {

using Outcome = ByteStream::Outcome;

}  // namespace

// A BIO for the socket. OpenSSL's own raises SIGPIPE, and does not tell whether
// a read drained the socket: finding out would cost a second read.
struct TlsSession::Wire {
  static Wire* Of(BIO* bio) { return static_cast<Wire*>(BIO_get_data(bio)); }

  static int Read(BIO* bio, char* into, size_t size, size_t* bytes) {
    Wire* const wire = Of(bio);
    const Result got = ReadSocket(wire->fd, into, size);
    wire->drained = got.bytes < size;
    wire->ended = got.outcome == Outcome::kEnd;
    BIO_clear_retry_flags(bio);
    if (got.outcome == Outcome::kWait) BIO_set_retry_read(bio);
    *bytes = got.bytes;
    return got.outcome == Outcome::kDone ? 1 : 0;
  }

  static int Write(BIO* bio, const char* from, size_t size, size_t* bytes) {
    const Result sent = WriteSocket(Of(bio)->fd, {from, size});
    BIO_clear_retry_flags(bio);
    if (sent.outcome == Outcome::kWait) BIO_set_retry_write(bio);
    *bytes = sent.bytes;
    return sent.outcome == Outcome::kDone ? 1 : -1;
  }

  static long Control(BIO* bio, int command, long, void*) {
    if (command == BIO_CTRL_EOF) return Of(bio)->ended ? 1 : 0;
    return command == BIO_CTRL_FLUSH ? 1 : 0;
  }

  BIO* NewBio() {
    static const BIO_METHOD* const kMethod = [] {
      BIO_METHOD* const method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "strata");
      CHECK(method != nullptr);
      BIO_meth_set_read_ex(method, Read);
      BIO_meth_set_write_ex(method, Write);
      BIO_meth_set_ctrl(method, Control);
      return method;
    }();
    BIO* const bio = BIO_new(kMethod);
    CHECK(bio != nullptr);
    BIO_set_data(bio, this);
    return bio;
  }

  const int fd;
  bool drained = false;  // by the last read
  bool ended = false;
};

TlsSession::TlsSession(int fd, std::shared_ptr<const TlsConfig> config,
                       const TlsProtocols& protocols)
    : config_(std::move(config)), protocols_(protocols), wire_(new Wire{fd}) {
  Attach(config_->server());
  SSL_set_app_data(ssl_, &protocols_);
  SSL_set_accept_state(ssl_);
}

TlsSession::TlsSession(int fd, std::shared_ptr<const TlsConfig> config,
                       const TlsProtocols& protocols, const std::string& host)
    : config_(std::move(config)), protocols_(protocols), wire_(new Wire{fd}) {
  Attach(config_->client());
  std::string named = protocols.h2 ? "\x02h2" : "";
  if (protocols.http_1_1) named += "\x08http/1.1";
  SSL_set_alpn_protos(ssl_,
                      reinterpret_cast<const unsigned char*>(named.data()),
                      static_cast<unsigned>(named.size()));
  const std::string& name = config_->ServerName(host);
  if (IsAddress(name)) {
    X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_), name.c_str());
  } else {
    SSL_set1_host(ssl_, name.c_str());
    SSL_set_tlsext_host_name(ssl_, name.c_str());
  }
  SSL_set_connect_state(ssl_);
}

TlsSession::~TlsSession() { SSL_free(ssl_); }

void TlsSession::Attach(ssl_ctx_st* context) {
  ssl_ = SSL_new(context);
  CHECK(ssl_ != nullptr);
  BIO* const bio = wire_->NewBio();
  SSL_set_bio(ssl_, bio, bio);
  // Otherwise each record takes two system calls, for its header and its body.
  SSL_set_read_ahead(ssl_, 1);
}

Outcome TlsSession::Judge(int result) {
  switch (SSL_get_error(ssl_, result)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
      return Outcome::kWait;
    case SSL_ERROR_ZERO_RETURN:
      return Outcome::kEnd;
    default:
      dead_ = true;
      return Outcome::kFailed;
  }
}

StatusOr<bool> TlsSession::Handshake() {
  const MutexLock lock(&mutex_);
  if (dead_) return UnavailableError("tls: the connection is closed");
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_);
  if (result == 1) {
    need_ = SSL_has_pending(ssl_) ? Need::kNothing : Need::kReadable;
    return true;
  }
  if (Judge(result) == Outcome::kWait) {
    need_ = SSL_want_write(ssl_) ? Need::kWritable : Need::kReadable;
    return false;
  }
  dead_ = true;
  const long verified = SSL_get_verify_result(ssl_);
  const std::string reason = OpensslError();
  if (verified == X509_V_OK) return UnavailableError("tls: " + reason);
  return UnavailableError("tls: " + reason + ": " +
                          X509_verify_cert_error_string(verified));
}

std::string TlsSession::certificate_name() const {
  const MutexLock lock(&mutex_);
  X509* const certificate = SSL_get0_peer_certificate(ssl_);
  return certificate == nullptr ? "" : CommonNameOf(certificate);
}

TlsSession::Result TlsSession::Read(char* into, size_t size) {
  const MutexLock lock(&mutex_);
  if (dead_) return {.outcome = Outcome::kFailed};
  ERR_clear_error();
  wire_->drained = false;
  size_t total = 0;
  do {
    size_t got = 0;
    const int result = SSL_read_ex(ssl_, into + total, size - total, &got);
    if (result != 1) {
      const Outcome outcome = Judge(result);
      need_ = SSL_want_write(ssl_) ? Need::kWritable : Need::kReadable;
      if (total == 0) return {.outcome = outcome};
      if (outcome != Outcome::kWait) need_ = Need::kNothing;
      break;
    }
    total += got;
    need_ = SSL_has_pending(ssl_) ? Need::kNothing : Need::kReadable;
  } while (total < size && (need_ == Need::kNothing || !wire_->drained));
  return {.outcome = Outcome::kDone, .bytes = total};
}

TlsSession::Result TlsSession::Write(std::string_view bytes) {
  const MutexLock lock(&mutex_);
  if (dead_) return {.outcome = Outcome::kFailed};
  ERR_clear_error();
  size_t total = 0;
  while (total < bytes.size()) {  // a record at a time
    size_t sent = 0;
    const int result =
        SSL_write_ex(ssl_, bytes.data() + total, bytes.size() - total, &sent);
    if (result != 1) {
      const Outcome outcome = Judge(result);
      if (total == 0) return {.outcome = outcome};
      break;
    }
    total += sent;
  }
  return {.outcome = Outcome::kDone, .bytes = total};
}

TlsSession::Need TlsSession::need() const {
  const MutexLock lock(&mutex_);
  return need_;
}

void TlsSession::EndWrite() {
  const MutexLock lock(&mutex_);
  if (!dead_ && SSL_is_init_finished(ssl_)) SSL_shutdown(ssl_);
  ERR_clear_error();
}

void TlsSession::Detach() {
  const MutexLock lock(&mutex_);
  dead_ = true;
}

}  // namespace strata
