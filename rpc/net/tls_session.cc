#include "rpc/net/tls_session.h"

#include <openssl/ssl.h>

#include <cerrno>
#include <optional>
#include <utility>

#include "base/format.h"
#include "base/host/allocation.h"
#include "rpc/x509/openssl.h"

namespace strata::rpc {
namespace {

using Outcome = ByteStream::Outcome;

// Go's text for an alert. Scripts wait for some of these in the log.
std::string AlertText(int alert) {
  switch (alert) {
    case SSL_AD_CERTIFICATE_REVOKED:
      return "revoked certificate";
    case SSL_AD_CERTIFICATE_EXPIRED:
      return "expired certificate";
    case SSL_AD_CERTIFICATE_UNKNOWN:
      return "unknown certificate";
    case SSL_AD_CERTIFICATE_REQUIRED:
      return "certificate required";
    case SSL_AD_UNKNOWN_CA:
      return "unknown certificate authority";
    case SSL_AD_PROTOCOL_VERSION:
      return "protocol version not supported";
    case SSL_AD_NO_APPLICATION_PROTOCOL:
      return "no application protocol";
    default:
      return SSL_alert_desc_string_long(alert);
  }
}

bool IsAboutCertificate(int alert) {
  return (alert >= SSL_AD_BAD_CERTIFICATE &&
          alert <= SSL_AD_CERTIFICATE_UNKNOWN) ||
         alert == SSL_AD_UNKNOWN_CA || alert == SSL_AD_CERTIFICATE_REQUIRED;
}

// The name that a client sends (SNI): none for an address, and no final dot.
std::string IndicatedName(const std::string& host) {
  if (!x509::CanonicalAddress(host.substr(0, host.find('%'))).empty()) {
    return "";
  }
  return host.substr(0, host.find_last_not_of('.') + 1);
}

}  // namespace

// A BIO for the socket. OpenSSL's own raises SIGPIPE, and does not tell whether
// a read drained the socket: finding out would cost a second read.
struct TlsSession::Wire {
  static Wire* Of(BIO* bio) { return static_cast<Wire*>(BIO_get_data(bio)); }

  static int Read(BIO* bio, char* into, size_t size, size_t* bytes) {
    Wire* const wire = Of(bio);
    const Result got = ReadSocket(wire->fd, into, size);
    if (got.outcome == Outcome::kFailed) wire->error = errno;
    if (got.bytes > 0 && !wire->first_byte) wire->first_byte = into[0];
    wire->drained = got.bytes < size;
    wire->ended = got.outcome == Outcome::kEnd;
    BIO_clear_retry_flags(bio);
    if (got.outcome == Outcome::kWait) BIO_set_retry_read(bio);
    *bytes = got.bytes;
    return got.outcome == Outcome::kDone ? 1 : 0;
  }

  static int Write(BIO* bio, const char* from, size_t size, size_t* bytes) {
    const Result sent = WriteSocket(Of(bio)->fd, {from, size});
    if (sent.outcome == Outcome::kFailed) Of(bio)->error = errno;
    BIO_clear_retry_flags(bio);
    if (sent.outcome == Outcome::kWait ||
        (sent.outcome == Outcome::kFailed && Of(bio)->hides_write_error)) {
      BIO_set_retry_write(bio);
    }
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
      CheckAllocation(method != nullptr);
      BIO_meth_set_read_ex(method, Read);
      BIO_meth_set_write_ex(method, Write);
      BIO_meth_set_ctrl(method, Control);
      return method;
    }();
    BIO* const bio = BIO_new(kMethod);
    CheckAllocation(bio != nullptr);
    BIO_set_data(bio, this);
    return bio;
  }

  const int fd;
  bool drained = false;  // by the last read
  bool ended = false;
  int error = 0;  // the errno of a failed read or write
  // After a failed write, OpenSSL 4 does not read the peer's alert. While this
  // is set, it sees such a write as blocked, and Judge() reports the failure.
  bool hides_write_error = false;
  std::optional<char> first_byte = {};
};

TlsSession::TlsSession(int fd, std::shared_ptr<const TlsConfig> config,
                       const TlsProtocols& protocols)
    : config_(std::move(config)),
      wire_(new Wire{fd}),
      handshake_{.protocols = protocols} {
  Attach(config_->server());
  SSL_set_accept_state(ssl_);
}

TlsSession::TlsSession(int fd, std::shared_ptr<const TlsConfig> config,
                       const TlsProtocols& protocols, const std::string& host)
    : config_(std::move(config)),
      wire_(new Wire{fd}),
      handshake_{.protocols = protocols,
                 .server_name = config_->ServerName(host)} {
  Attach(config_->client());
  std::string named = protocols.h2 ? "\x02h2" : "";
  if (protocols.http_1_1) named += "\x08http/1.1";
  SSL_set_alpn_protos(ssl_,
                      reinterpret_cast<const unsigned char*>(named.data()),
                      static_cast<unsigned>(named.size()));
  const std::string name = IndicatedName(handshake_.server_name);
  if (!name.empty()) SSL_set_tlsext_host_name(ssl_, name.c_str());
  SSL_set_connect_state(ssl_);
}

TlsSession::~TlsSession() { SSL_free(ssl_); }

void TlsSession::Attach(ssl_ctx_st* context) {
  ssl_ = SSL_new(context);
  CheckAllocation(ssl_ != nullptr);
  SSL_set_app_data(ssl_, &handshake_);
  BIO* const bio = wire_->NewBio();
  SSL_set_bio(ssl_, bio, bio);
  // Otherwise each record takes two system calls, for its header and its body.
  SSL_set_read_ahead(ssl_, 1);
}

Outcome TlsSession::Judge(int result) {
  const int error = SSL_get_error(ssl_, result);
  const bool hidden = error == SSL_ERROR_WANT_WRITE && wire_->error != 0;
  switch (hidden ? SSL_ERROR_SYSCALL : error) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
      return Outcome::kWait;
    case SSL_ERROR_ZERO_RETURN:
      failure_ = ExplainClose();
      return Outcome::kEnd;
    default:
      dead_ = true;
      failure_ = Explain();
      return Outcome::kFailed;
  }
}

Status TlsSession::Explain() {
  const unsigned long error = ERR_peek_last_error();
  const int reason =
      ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
  const std::string text = x509::OpensslError();
  if (!handshake_.refusal.ok())
    return handshake_.refusal.WithReason(Reason::kTlsMismatch);
  const auto mismatch = [](std::string message) {
    return Status(Code::kUnavailable, std::move(message), Reason::kTlsMismatch);
  };
  if (reason >= SSL_AD_REASON_OFFSET && reason < SSL_AD_REASON_OFFSET + 256) {
    return mismatch(ExplainAlert(reason - SSL_AD_REASON_OFFSET));
  }
  const char first = wire_->first_byte.value_or(SSL3_RT_HANDSHAKE);
  if (!established_ && first != SSL3_RT_HANDSHAKE && first != SSL3_RT_ALERT) {
    return mismatch(
        Format("tls: first record does not look like a TLS handshake; {}",
               SSL_is_server(ssl_) != 0
                   ? "this port serves TLS, so the client must use https://"
                   : "if the port does not serve TLS, use http://"));
  }
  switch (reason) {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return mismatch("tls: client didn't provide a certificate");
    case SSL_R_BAD_ECC_CERT:
      return mismatch(
          "tls: the server's ECDSA certificate lacks "
          "keyUsage=digitalSignature; reissue it, or enable TLS 1.3");
    case SSL_R_NO_SHARED_CIPHER:
      return mismatch(
          "tls: no cipher suite supported by both client and server");
    default:
      if (wire_->ended || wire_->error != 0) return ExplainClose();
      return mismatch(Format("tls: {}", text));
  }
}

std::string TlsSession::ExplainAlert(int alert) const {
  std::string text = Format("remote error: tls: {}", AlertText(alert));
  const bool is_server = SSL_is_server(ssl_) != 0;
  const std::string& file = config_->CertificateFile(is_server);
  // TLS 1.2 has no alert of its own for a missing certificate.
  const bool was_asked = SSL_get0_peer_CA_list(ssl_) != nullptr;
  if (file.empty() && (IsAboutCertificate(alert) ||
                       (alert == SSL_AD_HANDSHAKE_FAILURE && was_asked))) {
    text +=
        "; the server requires a client certificate, and none is configured";
  } else if (IsAboutCertificate(alert)) {
    text += Format("; the {} rejected the certificate in {}",
                   is_server ? "client" : "server", file);
  }
  return text;
}

Status TlsSession::ExplainClose() const {
  const std::string text = SocketErrorText(wire_->error);
  if (SSL_is_server(ssl_) != 0) {
    return Status(established_ ? Code::kUnavailable : Code::kAborted, text);
  }
  if (has_read_) return UnavailableError(text);
  return UnavailableError(
      text + (wire_->first_byte
                  ? ": the server closed the TLS connection without a "
                    "response; see its log"
                  : ": the server did not respond to the TLS handshake; if "
                    "the port does not serve TLS, use http://"));
}

Status TlsSession::failure() const {
  const MutexLock lock(&mutex_);
  return failure_.ok() ? UnavailableError("tls: the connection is closed")
                       : failure_;
}

StatusOr<bool> TlsSession::Handshake() {
  const MutexLock lock(&mutex_);
  if (dead_) return UnavailableError("tls: the connection is closed");
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_);
  if (result == 1) {
    established_ = true;
    need_ = SSL_has_pending(ssl_) ? Need::kNothing : Need::kReadable;
    return true;
  }
  if (Judge(result) == Outcome::kWait) {
    need_ = SSL_want_write(ssl_) ? Need::kWritable : Need::kReadable;
    return false;
  }
  dead_ = true;
  return failure_;
}

x509::Identity TlsSession::peer_identity() const {
  const MutexLock lock(&mutex_);
  const X509* const certificate = SSL_get0_peer_certificate(ssl_);
  if (certificate == nullptr) return {};
  return x509::IdentityOf(certificate);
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
    has_read_ = true;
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
    wire_->hides_write_error = !has_read_;
    const int result =
        SSL_write_ex(ssl_, bytes.data() + total, bytes.size() - total, &sent);
    wire_->hides_write_error = false;
    if (result != 1) {
      const Outcome outcome = Judge(result);
      // A server that rejects our certificate sends an alert and closes, which
      // may fail this write before the alert has been read.
      if (outcome == Outcome::kFailed && !has_read_) {
        char unused = 0;
        if (SSL_peek(ssl_, &unused, 1) <= 0) failure_ = Explain();
      }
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

}  // namespace strata::rpc
