// Adapts the manylinux wheel's private OpenSSL and libcrypt to the system that
// runs it. The link redirects their calls to the functions below (--wrap).
//
// The paths compiled into OpenSSL are those of the build machine. Elsewhere
// they are missing, or another user could create them, so none may be read.
// SSL_CERT_FILE and SSL_CERT_DIR still take precedence over the paths here.
#include <openssl/crypto.h>
#include <unistd.h>

#include "base/check.h"

namespace {

constexpr const char* kBundles[] = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Arch
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, RHEL
    "/etc/pki/tls/certs/ca-bundle.crt",                   // the same, older
    "/etc/ssl/ca-bundle.pem",                             // SUSE
};

// The system's openssl.cnf is not read either: it is written for another
// version, and may load modules. Without a cleanup at exit, threads that still
// run then are safe.
__attribute__((constructor(101))) void InitializeOpenssl() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT,
                      nullptr);
}

}  // namespace

extern "C" const char* __wrap_X509_get_default_cert_file() {
  for (const char* bundle : kBundles) {
    if (access(bundle, R_OK) == 0) return bundle;
  }
  return "/etc/ssl/cert.pem";
}

extern "C" const char* __wrap_X509_get_default_cert_dir() {
  return "/etc/ssl/certs";
}

// Debian's libcrypt.a refers to this function, which glibc 2.28 lacks. It would
// call it to choose a salt, but node/auth/password.cc always supplies one.
extern "C" void __wrap_arc4random_buf(void*, size_t) { CHECK(false); }
