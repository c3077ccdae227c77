#include "extras/archive/store/open.h"

#include <utility>

#include "base/format.h"
#include "extras/archive/store/file_store.h"
#include "extras/archive/store/s3/upload_headers.h"
#include "extras/archive/store/s3_store.h"
#include "extras/archive/store/url.h"

namespace strata::archive {

StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(std::string_view url,
                                                       const S3Options& s3,
                                                       const StoreDeps& deps) {
  ASSIGN_OR_RETURN(ArchiveUrl parsed, ParseArchiveUrl(url));
  if (parsed.bucket.empty()) {
    return NewFileStore(deps.env, parsed.directory, deps.clock,
                        deps.random_seed);
  }
  Logger* const logger = deps.logger != nullptr ? deps.logger : Logger::Null();
  s3::BucketParts parts = {.clock = deps.clock,
                           .random_seed = deps.random_seed};
  ASSIGN_OR_RETURN(parts.address,
                   s3::AddressOf(parsed.bucket, s3, deps.variables));
  ASSIGN_OR_RETURN(
      parts.credentials,
      s3::CredentialSource::Open(s3.credentials_file, deps.variables,
                                 parts.address.region, deps.env, logger));
  ASSIGN_OR_RETURN(parts.upload_headers, s3::EncryptionHeaders(s3));
  if (parts.address.tls() || parts.credentials->needs_tls()) {
    rpc::TlsOptions options = {.client_only = true};
    ASSIGN_OR_RETURN(
        options.trusted_ca_file,
        AbsolutePath(deps.env, s3::FirstSet(s3.ca_file, deps.variables,
                                            {"AWS_CA_BUNDLE"})));
    auto tls = rpc::TlsContext::Make(options, deps.env, logger);
    if (!tls.ok()) {
      return InvalidArgumentError(
          Format("S3 CA file: {}", tls.status().message()));
    }
    parts.tls = std::move(*tls);
  } else if (!s3.ca_file.empty()) {
    return InvalidArgumentError(
        "an S3 CA file is given, but the S3 endpoint would be used without "
        "TLS; write https://, or remove the CA file");
  }
  return NewS3Store(std::move(parsed), std::move(parts));
}

}  // namespace strata::archive
