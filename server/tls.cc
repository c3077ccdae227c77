#include "server/tls.h"

#include <algorithm>

#include "rpc/x509/pem.h"

namespace strata::server {
namespace {

StatusOr<rpc::x509::Certificates> LoadCertificates(Env* env,
                                                   const std::string& path) {
  constexpr uint64_t kMaxBytes = 16 << 20;
  ASSIGN_OR_RETURN(const std::string pem, ReadFile(env, path, kMaxBytes));
  return rpc::x509::ReadCertificates({path, pem});
}

// Whether members can authenticate each other in spite of auto-TLS: they have
// separate client certificates, or trust certificates that are not CAs, such as
// the generated ones.
StatusOr<bool> CanAuthenticate(const rpc::TlsOptions& options, Env* env) {
  if (!options.client_cert_file.empty()) return true;
  if (options.trusted_ca_file.empty()) return false;
  ASSIGN_OR_RETURN(const auto trusted,
                   LoadCertificates(env, options.trusted_ca_file));
  return std::ranges::any_of(trusted.all, [](const auto& certificate) {
    return X509_check_ca(certificate.get()) == 0;
  });
}

}  // namespace

StatusOr<std::unique_ptr<rpc::TlsContext>> OpenTls(
    const PortTls& tls, const SharedTls& shared,
    const std::vector<ListenUrl>& urls, const std::string& directory, Env* env,
    int64_t wall_now, Logger* logger) {
  rpc::TlsOptions options = tls.options;
  if (std::ranges::none_of(urls, &ListenUrl::tls)) {
    return std::unique_ptr<rpc::TlsContext>();
  }
  std::vector<std::string> hosts;
  for (const ListenUrl& url : urls) {
    if (url.tls && !url.address.starts_with("unix:")) {
      hosts.push_back(HostOf(url.address));
    }
  }
  if (options.empty()) {
    RETURN_IF_ERROR(rpc::UseSelfSigned(env, directory, hosts,
                                       shared.self_signed_years, wall_now,
                                       logger, &options));
  } else if (tls.auto_tls) {
    logger->Warn("ignoring auto TLS since certificates are given");
  }
  return rpc::TlsContext::Make(options, env, logger);
}

Status CheckPeerAutoTls(const PortTls& tls, Env* env) {
  const rpc::TlsOptions& options = tls.options;
  if (!tls.auto_tls || !options.empty() ||
      (!options.client_cert_auth && options.trusted_ca_file.empty())) {
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(const bool authenticates, CanAuthenticate(options, env));
  if (authenticates) return Status::Ok();
  return InvalidArgumentError(
      "--peer-auto-tls generates a certificate that cannot pass "
      "--peer-client-cert-auth and --peer-trusted-ca-file. To authenticate "
      "members, set --peer-cert-file and --peer-key-file; to only encrypt "
      "their traffic, remove those two flags");
}

StatusOr<std::unique_ptr<rpc::TlsContext>> OpenPeerTls(
    const PortTls& tls, const SharedTls& shared,
    const std::vector<ListenUrl>& urls, const std::string& directory, Env* env,
    int64_t wall_now, Logger* logger) {
  RETURN_IF_ERROR(CheckPeerAutoTls(tls, env));
  PortTls used = tls;
  rpc::TlsOptions& options = used.options;
  // The port checks no permissions, so a client of the same CA must stay out.
  // A member that dials with its server certificate can be told from one.
  options.clients_are_servers =
      !options.empty() && options.client_cert_file.empty() &&
      options.allowed_names.empty() && options.allowed_hostnames.empty();
  return OpenTls(used, shared, urls, directory, env, wall_now, logger);
}

}  // namespace strata::server
