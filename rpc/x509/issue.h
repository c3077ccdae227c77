#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "rpc/x509/openssl.h"
#include "rpc/x509/pem.h"

// Creates keys and certificates that Go and OpenSSL accept.
namespace strata::rpc::x509 {

enum class Role {
  kAuthority,  // signs certificates, but not those of other authorities
  kMember,     // both a TLS server and a TLS client
  kClient,
};

// In seconds since 1970.
struct Validity {
  int64_t from = 0;
  int64_t until = 0;
};

struct CertificateSpec {
  Role role = Role::kMember;
  std::string common_name = {};         // empty: none; at most 64 characters
  std::vector<std::string> hosts = {};  // the SANs; see CheckHost
  Validity validity = {};
  std::string curve = "P-256";  // of the new ECDSA key
};

// The contents of two PEM files. The key is not encrypted.
struct Issued {
  std::string certificate = {};
  std::string key = {};
};

// OK for an IP address, and for a DNS name whose first label may be "*".
Status CheckHost(const std::string& host);

// Creates a key and its certificate, self-signed if `authority` is null.
StatusOr<Issued> Issue(const CertificateSpec& spec, const KeyPair* authority);

// Returns `certificate` with a new serial number and validity, in PEM.
// InvalidArgument unless `authority` has signed it.
StatusOr<std::string> Renew(X509* certificate, const Validity& validity,
                            const KeyPair& authority);

}  // namespace strata::rpc::x509
