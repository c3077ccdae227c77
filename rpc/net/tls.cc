#include "rpc/net/tls.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/format.h"
#include "base/posix/pipes.h"
#include "base/strings.h"
#include "rpc/x509/chain.h"
#include "rpc/x509/extensions.h"
#include "rpc/x509/openssl.h"
#include "rpc/x509/pem.h"

namespace strata::rpc {
namespace {

constexpr uint64_t kMaxFileBytes = 16 << 20;
// How long a new connection waits for the TLS files to be read. If there is a
// revocation list, a timeout rejects the connection, so a file system that is
// merely slow gets more time.
constexpr Duration kFilesTimeout = std::chrono::milliseconds(500);
constexpr Duration kFilesTimeoutWithCrl = std::chrono::seconds(5);
constexpr size_t kExpiriesPerFileMax = 32;
constexpr std::string_view kUnverified = "tls: failed to verify certificate";

// Go's defaults. All suites have forward secrecy: none uses RSA key exchange.
constexpr const char* kDefaultSuites =
    "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:"
    "ECDHE-ECDSA-AES256-GCM-SHA384:ECDHE-RSA-AES256-GCM-SHA384:"
    "ECDHE-ECDSA-CHACHA20-POLY1305:ECDHE-RSA-CHACHA20-POLY1305:"
    "ECDHE-ECDSA-AES128-SHA:ECDHE-RSA-AES128-SHA:"
    "ECDHE-ECDSA-AES256-SHA:ECDHE-RSA-AES256-SHA";
constexpr const char* kGroups = "X25519:P-256:P-384:P-521";
constexpr const char* kSignatureSchemes =
    "ECDSA+SHA256:ECDSA+SHA384:ECDSA+SHA512:ed25519:"
    "rsa_pss_rsae_sha256:rsa_pss_rsae_sha384:rsa_pss_rsae_sha512:"
    "RSA+SHA256:RSA+SHA384:RSA+SHA512";

// Maps Go's names of the two ChaCha20 suites to the RFC's.
std::string StandardName(const std::string& name) {
  return name.ends_with("_CHACHA20_POLY1305") ? name + "_SHA256" : name;
}

// OpenSSL's name of a suite; null: none.
const char* OpensslName(const std::string& name) {
  const char* const found = OPENSSL_cipher_name(StandardName(name).c_str());
  return std::string_view(found) == "(NONE)" ? nullptr : found;
}

// Suites that begin with TLS_AES_ or TLS_CHACHA20_ belong to TLS 1.3, whose
// suites are not configurable.
bool IsTls13(const std::string& name) { return !name.contains("_WITH_"); }

int ProtocolVersion(TlsVersion version) {
  switch (version) {
    case TlsVersion::kUnset:
      return 0;
    case TlsVersion::k12:
      return TLS1_2_VERSION;
    case TlsVersion::k13:
      return TLS1_3_VERSION;
  }
  return 0;
}

// Records when the certificates of `file` expire, and what was skipped in it.
void NoteFile(const x509::Certificates& certificates, const std::string& file,
              std::set<x509::Expiry>* expiries,
              std::set<std::string>* warnings) {
  std::vector<x509::Expiry> all;
  all.reserve(certificates.all.size());
  for (const x509::OwnedX509& each : certificates.all) {
    all.push_back(x509::ExpiryOf(each.get(), file));
  }
  std::ranges::stable_sort(all, {}, &x509::Expiry::seconds);
  all.resize(std::min(all.size(), kExpiriesPerFileMax));
  expiries->insert(all.begin(), all.end());
  if (!certificates.warning.empty()) warnings->insert(certificates.warning);
}

void NoteServerProblems(X509* certificate, const std::string& file,
                        std::set<std::string>* warnings) {
  if (!x509::IdentityOf(certificate).has_hosts()) {
    warnings->insert(
        Format("{}: the certificate has no subject alternative names, so "
               "clients and members will reject it; reissue it with "
               "subjectAltName=DNS:NAME,IP:ADDRESS for the hosts of its URLs",
               file));
  }
  // OpenSSL's handshake requires this, although Go's does not.
  if (EVP_PKEY_get_base_id(X509_get0_pubkey(certificate)) == EVP_PKEY_EC &&
      (X509_get_key_usage(certificate) & KU_DIGITAL_SIGNATURE) == 0) {
    warnings->insert(
        Format("{}: the ECDSA certificate lacks keyUsage=digitalSignature, so "
               "it works only with TLS 1.3",
               file));
  }
}

// ALPN names as encoded in a ClientHello.
constexpr std::string_view kHttp11 = "\x08http/1.1";
constexpr std::string_view kH2 = "\x02h2";

// Whether the ALPN `list` has `protocol`. If so, points `out` at its name.
bool Has(std::string_view list, std::string_view protocol,
         const unsigned char** out, unsigned char* out_size) {
  for (size_t at = 0; at < list.size();
       at += 1 + static_cast<unsigned char>(list[at])) {
    if (list.substr(at, protocol.size()) != protocol) continue;
    *out = reinterpret_cast<const unsigned char*>(list.data()) + at + 1;
    *out_size = static_cast<unsigned char>(protocol.size() - 1);
    return true;
  }
  return false;
}

int ChooseProtocol(SSL* ssl, const unsigned char** out, unsigned char* out_size,
                   const unsigned char* in, unsigned in_size, void*) {
  const TlsProtocols* const protocols =
      &static_cast<const TlsHandshake*>(SSL_get_app_data(ssl))->protocols;
  const std::string_view offered(reinterpret_cast<const char*>(in), in_size);
  const bool found =
      (protocols->h2 && Has(offered, kH2, out, out_size)) ||
      (protocols->http_1_1 && Has(offered, kHttp11, out, out_size));
  return found ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

}  // namespace

StatusOr<TlsVersion> ParseTlsVersion(std::string_view text) {
  if (text.empty()) return TlsVersion::kUnset;
  if (Lower(text) == "tls1.2") return TlsVersion::k12;
  if (Lower(text) == "tls1.3") return TlsVersion::k13;
  return InvalidArgumentError(Format(
      "unexpected TLS version \"{}\". Must be one of: TLS1.2, TLS1.3", text));
}

Status CheckCipherSuites(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    if (OpensslName(name) == nullptr) {
      return InvalidArgumentError(
          Format("unexpected TLS cipher suite \"{}\"", name));
    }
  }
  return Status::Ok();
}

TlsConfig::TlsConfig(const TlsOptions& options, Files files)
    : options_(options), files_(std::move(files)) {}

TlsConfig::~TlsConfig() {
  SSL_CTX_free(server_);
  SSL_CTX_free(client_);
}

StatusOr<std::shared_ptr<const TlsConfig>> TlsConfig::Make(
    const TlsOptions& options, Files files) {
  const std::shared_ptr<TlsConfig> config(
      new TlsConfig(options, std::move(files)));
  RETURN_IF_ERROR(config->ReadRevoked());
  if (!options.client_only) RETURN_IF_ERROR(config->MakeServer());
  RETURN_IF_ERROR(config->MakeClient());
  return std::shared_ptr<const TlsConfig>(config);
}

Status TlsConfig::MakeServer() {
  server_ = SSL_CTX_new(TLS_server_method());
  RETURN_IF_ERROR(SetCommon(server_));
  RETURN_IF_ERROR(UseCertificate(server_, /*as_server=*/true));
  SSL_CTX_set_alpn_select_cb(server_, ChooseProtocol, nullptr);
  // A resumed session would bypass the certificate checks.
  SSL_CTX_set_session_cache_mode(server_, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(server_, 0);
  SSL_CTX_set_options(server_,
                      SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
  if (!options_.client_cert_auth && options_.trusted_ca_file.empty()) {
    return Status::Ok();
  }
  SSL_CTX_set_verify(server_, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                     nullptr);
  SSL_CTX_set_cert_verify_callback(server_, Verify, this);
  return TrustAuthorities(server_, /*as_server=*/true);
}

Status TlsConfig::MakeClient() {
  client_ = SSL_CTX_new(TLS_client_method());
  RETURN_IF_ERROR(SetCommon(client_));
  if (!CertificateFile(/*as_server=*/false).empty()) {
    RETURN_IF_ERROR(UseCertificate(client_, /*as_server=*/false));
  }
  SSL_CTX_set_verify(client_, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(client_, Verify, this);
  return TrustAuthorities(client_, /*as_server=*/false);
}

Status TlsConfig::SetCommon(ssl_ctx_st* context) const {
  // OpenSSL's security levels reject certificates that Go accepts, so the
  // algorithms are listed here, and x509::VerifyChain judges certificates.
  SSL_CTX_set_security_level(context, 0);
  SSL_CTX_set_min_proto_version(
      context, std::max(ProtocolVersion(options_.min_version), TLS1_2_VERSION));
  SSL_CTX_set_max_proto_version(context, ProtocolVersion(options_.max_version));
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
  // A writer retries with the same bytes, possibly at another address. An idle
  // connection holds no buffers.
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE |
                                SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  RETURN_IF_ERROR(CheckCipherSuites(options_.cipher_suites));
  std::string suites;
  for (const std::string& name : options_.cipher_suites) {
    if (IsTls13(name)) continue;
    suites += (suites.empty() ? "" : ":") + std::string(OpensslName(name));
  }
  // A suite without authentication or encryption is never enabled.
  suites = suites.empty() ? kDefaultSuites : suites + ":!aNULL:!eNULL";
  if (SSL_CTX_set_cipher_list(context, suites.c_str()) != 1 ||
      SSL_CTX_set1_groups_list(context, kGroups) != 1 ||
      SSL_CTX_set1_sigalgs_list(context, kSignatureSchemes) != 1) {
    return InvalidArgumentError(
        Format("cipher suites: {}", x509::OpensslError()));
  }
  return Status::Ok();
}

Status TlsConfig::UseCertificate(ssl_ctx_st* context, bool as_server) {
  const bool separate = !as_server && !options_.client_cert_file.empty();
  const std::string& file = CertificateFile(as_server);
  ASSIGN_OR_RETURN(
      const x509::KeyPair pair,
      separate
          ? x509::ReadKeyPair({file, files_.client_cert},
                              {options_.client_key_file, files_.client_key})
          : x509::ReadKeyPair({file, files_.cert},
                              {options_.key_file, files_.key}));
  const std::vector<x509::OwnedX509>& chain = pair.chain.all;
  bool used = SSL_CTX_use_certificate(context, chain.front().get()) == 1 &&
              SSL_CTX_use_PrivateKey(context, pair.key.get()) == 1;
  for (size_t i = 1; used && i < chain.size(); ++i) {
    used = SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1;
  }
  if (!used) {
    return InvalidArgumentError(
        Format("{}: tls: {}", file, x509::OpensslError()));
  }
  NoteFile(pair.chain, file, &expiries_, &warnings_);
  if (as_server && !options_.self_signed) {
    NoteServerProblems(chain.front().get(), file, &warnings_);
  }
  return Status::Ok();
}

Status TlsConfig::TrustAuthorities(ssl_ctx_st* context, bool as_server) {
  const std::string& file = options_.trusted_ca_file;
  if (file.empty()) {
    SSL_CTX_set_default_verify_paths(context);
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(const x509::Certificates authorities,
                   x509::ReadCertificates({file, files_.ca}));
  for (const x509::OwnedX509& authority : authorities.all) {
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get());
    if (as_server) SSL_CTX_add_client_CA(context, authority.get());
    const Status valid = x509::CheckExtensions(authority.get());
    if (valid.ok()) continue;
    ERR_clear_error();
    warnings_.insert(
        Format("{}: {}; chains that end at this CA are rejected, so reissue it",
               file, valid.message()));
  }
  NoteFile(authorities, file, &expiries_, &warnings_);
  return Status::Ok();
}

Status TlsConfig::ReadRevoked() {
  if (options_.crl_file.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const x509::OwnedCrl list,
                   x509::ReadCrl({options_.crl_file, files_.crl}));
  STACK_OF(X509_REVOKED)* const revoked = X509_CRL_get_REVOKED(list.get());
  for (int i = 0; i < sk_X509_REVOKED_num(revoked); ++i) {
    revoked_.emplace(x509::BytesOf(
        X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(revoked, i))));
  }
  return Status::Ok();
}

int TlsConfig::Verify(x509_store_ctx_st* store, void* config) {
  const auto* const self = static_cast<const TlsConfig*>(config);
  const auto* const ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto* const handshake = static_cast<TlsHandshake*>(SSL_get_app_data(ssl));
  handshake->refusal = SSL_is_server(ssl) != 0
                           ? self->CheckClient(store)
                           : self->CheckServer(store, handshake->server_name);
  if (handshake->refusal.ok()) return 1;
  // Go sends "bad certificate", except for some failures of a client's chain.
  if (SSL_is_server(ssl) == 0 || X509_STORE_CTX_get_error(store) == X509_V_OK) {
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
  }
  return 0;
}

Status TlsConfig::CheckClient(x509_store_ctx_st* store) const {
  RETURN_IF_ERROR(CheckChain(store, /*as_server=*/true));
  // The untrusted certificates are all that the client sent, its own included.
  const STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(store);
  for (int i = 0; i < sk_X509_num(sent); ++i) {
    const X509* const each = sk_X509_value(sent, i);
    const std::string serial(x509::BytesOf(X509_get0_serialNumber(each)));
    if (!revoked_.contains(serial)) continue;
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
    return UnavailableError(Format(
        "transport: certificate serial {} revoked: \"{}\" is listed in {}",
        Lower(x509::SerialOf(each)), x509::SubjectOf(each), options_.crl_file));
  }
  X509* const own = X509_STORE_CTX_get0_cert(store);
  const x509::Identity identity = x509::IdentityOf(own);
  if (options_.clients_are_servers &&
      (!identity.has_hosts() || (X509_get_extended_key_usage(own) &
                                 (XKU_SSL_SERVER | XKU_ANYEKU)) == 0)) {
    return UnavailableError(
        Format("the certificate of \"{}\" is a client's, but a member needs "
               "one that names its host and allows the use by servers",
               x509::SubjectOf(own)));
  }
  return CheckAllowed(identity);
}

Status TlsConfig::CheckServer(x509_store_ctx_st* store,
                              const std::string& name) const {
  if (options_.self_signed) return Status::Ok();
  RETURN_IF_ERROR(CheckChain(store, /*as_server=*/false));
  const x509::Identity identity =
      x509::IdentityOf(X509_STORE_CTX_get0_cert(store));
  RETURN_IF_ERROR(x509::VerifyHost(identity, name).WithContext(kUnverified));
  return CheckAllowed(identity);
}

Status TlsConfig::CheckChain(x509_store_ctx_st* store, bool as_server) const {
  x509::Verdict verdict = x509::VerifyChain(
      store, as_server ? x509::Purpose::kClient : x509::Purpose::kServer);
  if (verdict.ok()) return Status::Ok();
  X509_STORE_CTX_set_error(store, verdict.code);
  if (verdict.code == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY) {
    verdict.why +=
        options_.trusted_ca_file.empty()
            ? "; no CA file is configured, and the system does not trust it"
            : Format(
                  "; the issuer is not in {}, or the certificate lacks an "
                  "intermediate",
                  options_.trusted_ca_file);
  }
  return UnavailableError(verdict.why).WithContext(kUnverified);
}

Status TlsConfig::CheckAllowed(const x509::Identity& identity) const {
  const std::vector<std::string>& names = options_.allowed_names;
  const std::vector<std::string>& hosts = options_.allowed_hostnames;
  const auto is_for = [&](const std::string& host) {
    return x509::VerifyHost(identity, host).ok();
  };
  if ((names.empty() && hosts.empty()) ||
      std::ranges::count(names, identity.common_name) > 0 ||
      std::ranges::any_of(hosts, is_for)) {
    return Status::Ok();
  }
  return UnavailableError(
      Format("client certificate authentication failed: the certificate of "
             "\"{}\" has none of the allowed {}{}",
             x509::ListNames({identity.common_name}),
             names.empty() ? "host names: " : "common names: ",
             x509::ListNames(names.empty() ? hosts : names)));
}

namespace {

// Reports a missing file with Go's error text.
StatusOr<std::string> ReadTlsFile(Env* env, const std::string& path) {
  auto read = ReadFileOrPipe(env, path, kMaxFileBytes);
  if (!read.ok() && read.status().code() == Code::kNotFound) {
    return NotFoundError(Format("open {}: no such file or directory", path));
  }
  return read;
}

std::vector<std::string> PathsOf(const TlsOptions& options) {
  return {options.cert_file,        options.key_file,
          options.client_cert_file, options.client_key_file,
          options.trusted_ca_file,  options.crl_file};
}

// `contents` has the contents of the files that PathsOf lists, in that order.
StatusOr<TlsConfig::Files> FilesOf(StatusOr<TimedReader::Contents> contents) {
  RETURN_IF_ERROR(contents.status());
  const auto take = [&](size_t i) { return std::move((*contents)[i]); };
  return TlsConfig::Files{take(0), take(1), take(2), take(3), take(4), take(5)};
}

Status BothNeeded(const std::string& what, const TlsOptions& options) {
  return InvalidArgumentError(
      Format("{} must both be present[key: {}, cert: {}]", what,
             options.key_file, options.cert_file));
}

}  // namespace

StatusOr<std::string> ReadCommonName(Env* env, const std::string& file) {
  std::string pem;
  if (!file.empty()) {
    ASSIGN_OR_RETURN(pem, ReadTlsFile(env, file));
  }
  ASSIGN_OR_RETURN(const x509::Certificates certificates,
                   x509::ReadCertificates({file, pem}));
  return x509::IdentityOf(certificates.all.front().get()).common_name;
}

StatusOr<std::unique_ptr<TlsContext>> TlsContext::Make(
    const TlsOptions& options, Env* env, Logger* logger) {
  if ((options.cert_file.empty() || options.key_file.empty()) &&
      !(options.client_only && options.empty())) {
    return BothNeeded("KeyFile and CertFile", options);
  }
  if (options.client_cert_file.empty() != options.client_key_file.empty()) {
    return InvalidArgumentError(
        Format("ClientKeyFile and ClientCertFile must both be present or both "
               "absent: key: {}, cert: {}]",
               options.client_key_file, options.client_cert_file));
  }
  if (!options.allowed_names.empty() && !options.allowed_hostnames.empty()) {
    return InvalidArgumentError(Format(
        "AllowedCN and AllowedHostname are mutually exclusive (cn=\"{}\", "
        "hostname=\"{}\")",
        options.allowed_names.front(), options.allowed_hostnames.front()));
  }
  std::unique_ptr<TlsContext> context(new TlsContext(options, env, logger));
  ASSIGN_OR_RETURN(TlsConfig::Files files,
                   FilesOf(context->reader_.ReadAndWait()));
  const MutexLock lock(&context->mutex_);
  RETURN_IF_ERROR(context->Load(std::move(files)));
  return context;
}

TlsContext::TlsContext(const TlsOptions& options, Env* env, Logger* logger)
    : options_(options),
      logger_(logger),
      reader_(env, PathsOf(options), ReadTlsFile) {}

Status TlsContext::Load(TlsConfig::Files files) {
  ASSIGN_OR_RETURN(current_, TlsConfig::Make(options_, std::move(files)));
  for (const std::string& warning : current_->warnings()) {
    logger_->Warn(warning);
  }
  return Status::Ok();
}

StatusOr<TlsConfig::Files> TlsContext::ReadFiles() {
  return FilesOf(reader_.Read(
      options_.crl_file.empty() ? kFilesTimeout : kFilesTimeoutWithCrl));
}

StatusOr<std::shared_ptr<const TlsConfig>> TlsContext::CurrentForDialing() {
  if (options_.crl_file.empty() ||
      reader_.Read(kFilesTimeout).status().code() != Code::kDeadlineExceeded) {
    return Current();
  }
  const MutexLock lock(&mutex_);
  return current_;
}

Status TlsContext::CheckNotStalled() const {
  if (options_.crl_file.empty() || !reader_.IsStalled(kFilesTimeoutWithCrl)) {
    return Status::Ok();
  }
  return UnavailableError(Format(
      "new connections are rejected, because the file system of the TLS files "
      "does not respond, and the revocation list {} may have changed",
      options_.crl_file));
}

StatusOr<std::shared_ptr<const TlsConfig>> TlsContext::Current() {
  // Usually nothing has changed, and concurrent handshakes need not wait for
  // each other's reads.
  if (const StatusOr<TlsConfig::Files> seen = ReadFiles(); seen.ok()) {
    const MutexLock lock(&mutex_);
    if (logged_.ok() && *seen == current_->files()) return current_;
  }
  // Read again under the lock, so that older files never replace newer ones.
  const MutexLock lock(&mutex_);
  StatusOr<TlsConfig::Files> files = ReadFiles();
  Status wrong = files.status();
  if (files.ok() && *files != current_->files()) {
    wrong = Load(*files);
    if (wrong.ok()) {
      logger_->Info("TLS files have changed; new connections use them",
                    {{"cert-file", options_.cert_file}});
    }
  }
  // Log each problem once, not at every connection.
  const bool is_new = std::exchange(logged_, wrong) != wrong;
  if (wrong.ok()) return current_;
  const bool same_crl = options_.crl_file.empty() ||
                        (files.ok() && files->crl == current_->files().crl);
  if (is_new) {
    logger_->Warn(same_crl ? "cannot load the changed TLS files; keeping the "
                             "previous ones"
                           : "cannot load the TLS files, and the revocation "
                             "list may have changed; rejecting new connections",
                  {{"error", wrong}});
  }
  if (same_crl) return current_;
  return wrong;
}

}  // namespace strata::rpc
