#pragma once

#include <string>

#include "base/status.h"
#include "rpc/x509/openssl.h"

// Verifies certificate chains by the rules of Go's crypto/x509, which etcd
// applies. X509_verify_cert cannot be configured to do so: it commits to the
// first issuer of a name instead of trying each, and treats a certificate that
// is named like its issuer as self-signed. OpenSSL still decodes, and checks
// signatures, times and policies.
namespace strata::rpc::x509 {

// The extended key usage that a chain must allow.
enum class Purpose { kServer, kClient };

struct Verdict {
  int code = X509_V_OK;  // selects the TLS alert
  std::string why = {};  // begins with Go's text, if Go has one

  bool ok() const { return code == X509_V_OK; }
};

// Looks for a valid chain from the certificate of `context`, through any of its
// untrusted certificates, to any certificate in its store. Does not check host
// names. The work is bounded.
Verdict VerifyChain(X509_STORE_CTX* context, Purpose purpose);

// OK for RSA of at least 1024 bits, ECDSA on NIST curves, and Ed25519.
Status CheckKeyType(const X509* certificate);

}  // namespace strata::rpc::x509
