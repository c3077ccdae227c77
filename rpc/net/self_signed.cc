#include <cstdint>
#include <string>
#include <vector>

#include "base/format.h"
#include "rpc/net/tls.h"
#include "rpc/x509/identity.h"
#include "rpc/x509/issue.h"
#include "rpc/x509/pem.h"

namespace strata::rpc {
namespace {

constexpr int64_t kSecondsOfYear = 365LL * 24 * 3600;
constexpr uint64_t kGeneratedBytesMax = 1 << 20;

// `now` is in seconds since 1970.
Status CheckUsable(const x509::PemFile& cert, const x509::PemFile& key,
                   int64_t now) {
  ASSIGN_OR_RETURN(const x509::KeyPair pair, x509::ReadKeyPair(cert, key));
  const x509::Expiry expiry =
      x509::ExpiryOf(pair.chain.all.front().get(), cert.path);
  if (expiry.seconds > now) return Status::Ok();
  return InvalidArgumentError(
      Format("{}: expired at {}", cert.path, expiry.time));
}

}  // namespace

Status UseSelfSigned(Env* env, const std::string& directory,
                     const std::vector<std::string>& hosts, uint64_t years,
                     int64_t wall_now, Logger* logger, TlsOptions* options) {
  if (years == 0) {
    return InvalidArgumentError(
        "selfSignedCertValidity is invalid,it should be greater than 0");
  }
  options->cert_file = JoinPath(directory, "cert.pem");
  options->key_file = JoinPath(directory, "key.pem");
  options->self_signed = true;
  const int64_t now = wall_now / 1'000'000'000;
  if (env->Exists(options->cert_file) && env->Exists(options->key_file)) {
    // A file that cannot be read may be intact, so it is not replaced.
    ASSIGN_OR_RETURN(const std::string cert,
                     ReadFile(env, options->cert_file, kGeneratedBytesMax));
    ASSIGN_OR_RETURN(const std::string key,
                     ReadFile(env, options->key_file, kGeneratedBytesMax));
    const Status usable =
        CheckUsable({options->cert_file, cert}, {options->key_file, key}, now);
    if (usable.ok()) return Status::Ok();
    logger->Warn("replacing unusable auto-TLS files", {{"error", usable}});
  }
  const int64_t until = now + static_cast<int64_t>(years) * kSecondsOfYear;
  ASSIGN_OR_RETURN(
      const x509::Issued issued,
      x509::Issue({.hosts = hosts, .validity = {now, until}, .curve = "P-521"},
                  /*authority=*/nullptr));
  // A crash between the two writes leaves a pair that the next start replaces.
  RETURN_IF_ERROR(env->MakeDirs(directory));
  RETURN_IF_ERROR(WriteFileAtomically(env, options->key_file, issued.key));
  RETURN_IF_ERROR(
      WriteFileAtomically(env, options->cert_file, issued.certificate));
  logger->Warn("created a self-signed certificate",
               {{"cert-file", options->cert_file}, {"years", years}});
  return Status::Ok();
}

}  // namespace strata::rpc
