#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "base/posix/timed_reader.h"
#include "base/status.h"
#include "rpc/x509/identity.h"

struct ssl_ctx_st;
struct x509_store_ctx_st;

namespace strata::rpc {

enum class TlsVersion { kUnset, k12, k13 };

// etcd's TLS flags: --cert-file and related flags for clients, or
// --peer-cert-file and related flags for members. A value.
struct TlsOptions {
  // Our identity as a server; as a client too, unless client_* are given.
  std::string cert_file = {};
  std::string key_file = {};
  std::string client_cert_file = {};
  std::string client_key_file = {};
  // If either is set, clients need a certificate from this authority or, with
  // no file, from one that the system trusts. Servers that we connect to are
  // verified against the same authorities.
  std::string trusted_ca_file = {};
  bool client_cert_auth = false;
  // If true, a client's certificate must also be valid for a server. That keeps
  // out certificates that the same CA has issued only for clients.
  bool clients_are_servers = false;
  // Certificates with these serial numbers are refused. PEM or DER.
  std::string crl_file = {};
  // The peer's certificate, whichever side connected, must have one of these
  // common names, or be for one of these hosts. Set at most one list.
  std::vector<std::string> allowed_names = {};
  std::vector<std::string> allowed_hostnames = {};
  std::vector<std::string> cipher_suites = {};  // Go's names; of TLS 1.2
  TlsVersion min_version = TlsVersion::k12;
  TlsVersion max_version = TlsVersion::kUnset;
  // Servers that we connect to must show a certificate for this name, whatever
  // their address; empty: for the host that was dialled.
  std::string server_name = {};
  // Our certificate is self-signed, and those of servers we dial may be too.
  bool self_signed = false;
  // Accepts no connections, and so needs no certificate.
  bool client_only = false;

  bool empty() const { return cert_file.empty() && key_file.empty(); }
};

// The protocols that a client names (ALPN), and those to which a server agrees.
// A client that names both gets h2, as from a Go server.
struct TlsProtocols {
  bool http_1_1 = true;
  bool h2 = true;
};

// The part of a connection that OpenSSL's callbacks read and write.
struct TlsHandshake {
  TlsProtocols protocols = {};
  std::string server_name = {};  // that a client expects
  Status refusal = {};           // why we rejected the peer's certificate
};

// "TLS1.2"; empty is kUnset.
StatusOr<TlsVersion> ParseTlsVersion(std::string_view text);
// OK if we know all of these suites.
Status CheckCipherSuites(const std::vector<std::string>& names);

// The common name of the first certificate in a PEM file; empty: none.
StatusOr<std::string> ReadCommonName(Env* env, const std::string& file);

// The options and a snapshot of their files' contents. Immutable; a connection
// keeps the config it started with.
class TlsConfig {
 public:
  struct Files {
    std::string cert, key, client_cert, client_key, ca, crl;
    bool operator==(const Files&) const = default;
  };

  static StatusOr<std::shared_ptr<const TlsConfig>> Make(
      const TlsOptions& options, Files files);
  ~TlsConfig();
  TlsConfig(const TlsConfig&) = delete;
  TlsConfig& operator=(const TlsConfig&) = delete;

  const Files& files() const { return files_; }
  // OpenSSL's contexts for accepting and connecting; they point to this object.
  // A connection must have a TlsHandshake as its application data.
  ssl_ctx_st* server() const { return server_; }
  ssl_ctx_st* client() const { return client_; }

  // The name that the certificate of the server at `host` must have.
  const std::string& ServerName(const std::string& host) const {
    return options_.server_name.empty() ? host : options_.server_name;
  }
  // The certificate that we send as a server or as a client; empty: none.
  const std::string& CertificateFile(bool as_server) const {
    return as_server || options_.client_cert_file.empty()
               ? options_.cert_file
               : options_.client_cert_file;
  }

  // Of our certificates and the authorities; of a large file, the earliest.
  const std::set<x509::Expiry>& expiries() const { return expiries_; }
  // Problems with the files that do not prevent their use.
  const std::set<std::string>& warnings() const { return warnings_; }

 private:
  TlsConfig(const TlsOptions& options, Files files);

  Status MakeServer();
  Status MakeClient();
  Status SetCommon(ssl_ctx_st* context) const;
  Status UseCertificate(ssl_ctx_st* context, bool as_server);
  Status TrustAuthorities(ssl_ctx_st* context, bool as_server);
  Status ReadRevoked();

  // OpenSSL's callback for the peer's certificates; 1 accepts them.
  static int Verify(x509_store_ctx_st* store, void* config);
  // These set the error of `store`, which selects the alert.
  Status CheckClient(x509_store_ctx_st* store) const;
  Status CheckServer(x509_store_ctx_st* store, const std::string& name) const;
  Status CheckChain(x509_store_ctx_st* store, bool as_server) const;
  Status CheckAllowed(const x509::Identity& identity) const;

  const TlsOptions options_;
  const Files files_;
  ssl_ctx_st* server_ = nullptr;
  ssl_ctx_st* client_ = nullptr;
  std::set<std::string> revoked_;  // serial numbers
  std::set<x509::Expiry> expiries_;
  std::set<std::string> warnings_;
};

// Tracks the TLS files: renewed certificates apply to new connections without a
// restart. Thread-safe.
class TlsContext {
 public:
  // Reads the files. Errors describe the problem as etcd's do.
  static StatusOr<std::unique_ptr<TlsContext>> Make(const TlsOptions& options,
                                                    Env* env, Logger* logger);

  // Returns the config for a new connection. While new files are unusable, as
  // when a certificate has been replaced but not yet its key, the previous
  // config applies. But if a revocation list may have changed, this fails
  // instead. The same holds while the files' file system hangs.
  StatusOr<std::shared_ptr<const TlsConfig>> Current();
  // Like Current, for a connection that we open. It does not use the revocation
  // list, and so waits only briefly for files that hang.
  StatusOr<std::shared_ptr<const TlsConfig>> CurrentForDialing();
  // Returns an error while Current fails because the file system with the TLS
  // files hangs. Does not block.
  Status CheckNotStalled() const;

  const TlsOptions& options() const { return options_; }

 private:
  TlsContext(const TlsOptions& options, Env* env, Logger* logger);

  StatusOr<TlsConfig::Files> ReadFiles();
  // Makes `files` the current config, if they are usable.
  Status Load(TlsConfig::Files files) REQUIRES(mutex_);

  const TlsOptions options_;
  Logger* const logger_;
  TimedReader reader_;
  Mutex mutex_;
  std::shared_ptr<const TlsConfig> current_ GUARDED_BY(mutex_);
  Status logged_ GUARDED_BY(mutex_);  // why the latest files are unusable
};

// Creates a key and a self-signed certificate, as etcd's --auto-tls does:
// DIRECTORY/cert.pem and key.pem, for `hosts` (addresses or names), valid for
// `years` from `wall_now` (nanoseconds since 1970). Keeps existing files unless
// they are unusable or expired. Sets the files of `options`.
Status UseSelfSigned(Env* env, const std::string& directory,
                     const std::vector<std::string>& hosts, uint64_t years,
                     int64_t wall_now, Logger* logger, TlsOptions* options);

}  // namespace strata::rpc
