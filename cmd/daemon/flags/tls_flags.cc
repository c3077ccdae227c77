#include "cmd/daemon/flags/tls_flags.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "base/strings.h"
#include "cmd/daemon/flags/values.h"

namespace strata::daemon {
namespace {

// Suites that Go has and OpenSSL has not.
constexpr std::string_view kOfGoAlone[] = {
    "TLS_RSA_WITH_RC4_128_SHA", "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"};

// TLS 1.3 suites begin with TLS_AES_ or TLS_CHACHA20_ and are not configurable.
bool IsTls13(const std::string& name) { return !name.contains("_WITH_"); }

void AddSanFlags(TlsFlags* tls, line::Flags* flags) {
  bool* const skip = &tls->skip_client_san_verification;
  flags->Add("peer-skip-client-san-verification", skip,
             "Do not check that a peer's certificate matches the address it "
             "connects from. etcd's default is false.");
  flags->Add("experimental-peer-skip-client-san-verification", skip,
             "Same as --peer-skip-client-san-verification.");
}

// The flag that makes a port demand a certificate; empty: none.
std::string DemandingFlag(const std::string& prefix,
                          const rpc::TlsOptions& tls) {
  if (tls.client_cert_auth) return "--" + prefix + "client-cert-auth";
  return tls.trusted_ca_file.empty() ? "" : "--" + prefix + "trusted-ca-file";
}

// A flag that rejects some of those certificates; empty: none.
std::string RestrictingFlag(const std::string& prefix,
                            const rpc::TlsOptions& tls) {
  const std::string start = prefix.empty() ? "--client-" : "--" + prefix;
  if (!tls.crl_file.empty()) return start + "crl-file";
  if (!tls.allowed_names.empty()) return start + "cert-allowed-cn";
  return tls.allowed_hostnames.empty() ? "" : start + "cert-allowed-hostname";
}

// The flag that gives a port its own certificate; empty: none.
std::string EncryptingFlag(const std::string& prefix, const TlsFlags& tls) {
  if (!tls.options.cert_file.empty()) return "--" + prefix + "cert-file";
  if (!tls.options.key_file.empty()) return "--" + prefix + "key-file";
  return tls.auto_tls ? "--" + prefix + "auto-tls" : "";
}

}  // namespace

void AddTlsFlags(const std::string& prefix, TlsFlags* tls, line::Flags* flags) {
  rpc::TlsOptions* const options = &tls->options;
  const bool peer = !prefix.empty();
  const std::string who = peer ? "members" : "clients";
  flags->Add(prefix + "cert-file", &options->cert_file,
             Format("TLS certificate presented to {}, in PEM.", who));
  flags->Add(prefix + "key-file", &options->key_file,
             "The certificate's private key.");
  flags->Add(prefix + "client-cert-auth", &options->client_cert_auth,
             Format("Require a certificate from {}. Needs --{}trusted-ca-file.",
                    who, prefix));
  flags->Add(prefix + "client-cert-file", &options->client_cert_file,
             "Separate certificate for outgoing connections, if any.");
  flags->Add(prefix + "client-key-file", &options->client_key_file,
             "Private key for outgoing connections.");
  flags->Add(prefix + "trusted-ca-file", &options->trusted_ca_file,
             Format("CA file for verifying {}.", who));
  flags->Add(peer ? "peer-crl-file" : "client-crl-file", &options->crl_file,
             "Certificate revocation list, in DER or PEM.");
  AddList(peer ? "peer-cert-allowed-hostname" : "client-cert-allowed-hostname",
          &options->allowed_hostnames,
          "Comma-separated host names; a client certificate must be valid for "
          "one of them.",
          flags);
  AddList(peer ? "peer-cert-allowed-cn" : "client-cert-allowed-cn",
          &options->allowed_names,
          Format("{}Comma-separated common names; a client certificate must "
                 "have one of them.",
                 peer ? ""
                      : "Strata only (etcd accepts it only in a "
                        "configuration file): "),
          flags);
  flags->Add(prefix + "auto-tls", &tls->auto_tls,
             "Generate a self-signed certificate if no files are given.");
  if (peer) AddSanFlags(tls, flags);
}

void AddSharedTlsFlags(SharedTlsFlags* shared, line::Flags* flags) {
  flags->Add("self-signed-cert-validity", &shared->self_signed_years,
             "Validity of auto-TLS certificates, in years.");
  AddList("cipher-suites", &shared->cipher_suites,
          "Comma-separated TLS 1.2 cipher suites, by their Go names; TLS 1.3 "
          "suites are not configurable. The default is Go's list without RSA "
          "key exchange.",
          flags);
  flags->Add("tls-min-version", &shared->min_version,
             "Minimum TLS version: TLS1.2 or TLS1.3.");
  flags->Add("tls-max-version", &shared->max_version,
             "Maximum TLS version: TLS1.2 or TLS1.3.");
}

Status ChooseCipherSuites(SharedTlsFlags* shared,
                          std::vector<std::string>* warnings) {
  // CompleteTls rejects cipher suites when only TLS 1.3 is enabled.
  if (Lower(shared->min_version) == "tls1.3") return Status::Ok();
  std::vector<std::string> chosen;
  for (const std::string& name : shared->cipher_suites) {
    Status known = rpc::CheckCipherSuites({name});
    if (known.ok()) {
      if (!IsTls13(name)) chosen.push_back(name);
    } else if (std::ranges::count(kOfGoAlone, name) == 0) {
      return known;
    } else {
      warnings->push_back(
          Format("--cipher-suites: {} is insecure and is not offered", name));
    }
  }
  if (chosen.empty() && !shared->cipher_suites.empty()) {
    return InvalidArgumentError(
        "--cipher-suites names no usable TLS 1.2 suite, and TLS 1.3 suites are "
        "always enabled; to allow only TLS 1.3, use --tls-min-version=TLS1.3 "
        "instead");
  }
  shared->cipher_suites = std::move(chosen);
  return Status::Ok();
}

Status CompleteTls(const SharedTlsFlags& shared, TlsFlags* tls) {
  rpc::TlsOptions* const options = &tls->options;
  options->cipher_suites = shared.cipher_suites;
  ASSIGN_OR_RETURN(options->min_version,
                   rpc::ParseTlsVersion(shared.min_version));
  ASSIGN_OR_RETURN(options->max_version,
                   rpc::ParseTlsVersion(shared.max_version));
  if (options->max_version != rpc::TlsVersion::kUnset &&
      options->min_version > options->max_version) {
    return InvalidArgumentError(
        Format("min version ({}) is greater than max version ({})",
               shared.min_version, shared.max_version));
  }
  if (options->min_version == rpc::TlsVersion::k13 &&
      !shared.cipher_suites.empty()) {
    return InvalidArgumentError(
        "cipher suites cannot be configured when only TLS1.3 is enabled");
  }
  // As in Go, the minimum version defaults to 1.2.
  if (options->min_version == rpc::TlsVersion::kUnset) {
    options->min_version = rpc::TlsVersion::k12;
  }
  if (tls->auto_tls && shared.self_signed_years == 0) {
    return InvalidArgumentError(
        "selfSignedCertValidity is invalid,it should be greater than 0");
  }
  return Status::Ok();
}

Status CheckTlsFor(const std::string& prefix, const TlsFlags& tls,
                   const std::vector<ListenUrl>& urls,
                   const std::vector<ListenUrl>& metrics_urls,
                   std::vector<std::string>* warnings) {
  const std::string demanding = DemandingFlag(prefix, tls.options);
  const std::string restricting = RestrictingFlag(prefix, tls.options);
  const std::string encrypting = EncryptingFlag(prefix, tls);
  const auto secure = std::ranges::find_if(urls, &ListenUrl::tls);
  if (secure == urls.end()) {
    std::string idle = demanding.empty() ? restricting : demanding;
    if (idle.empty() && std::ranges::none_of(metrics_urls, &ListenUrl::tls)) {
      idle = encrypting;
    }
    if (idle.empty()) return Status::Ok();
    return InvalidArgumentError(Format(
        "{} has no effect, because no URL in --listen-{}urls begins with "
        "https; change the URLs to https, or remove the TLS flags of that port",
        idle, prefix.empty() ? "client-" : prefix));
  }
  if (encrypting.empty()) {
    return InvalidArgumentError(
        Format("TLS key/cert (--cert-file, --key-file) must be provided for "
               "client url {} with HTTPS scheme",
               secure->url));
  }
  if (tls.options.trusted_ca_file.empty() && !demanding.empty()) {
    return InvalidArgumentError(
        Format("{} needs --{}trusted-ca-file, or a certificate from any CA "
               "that the system trusts would be accepted; name your own CA",
               demanding, prefix));
  }
  if (demanding.empty() && !restricting.empty()) {
    return InvalidArgumentError(
        Format("{} has no effect, because the port asks for no certificate; "
               "set --{}trusted-ca-file",
               restricting, prefix));
  }
  for (const ListenUrl& url : urls) {
    if (url.tls) continue;
    warnings->push_back(Format(
        "{} is served without encryption and without certificates, unlike {}",
        url.url, secure->url));
  }
  return Status::Ok();
}

}  // namespace strata::daemon
