#ifndef STRATA_ARCHIVE_STORE_S3_ADDRESS_H_
#define STRATA_ARCHIVE_STORE_S3_ADDRESS_H_

#include <string>

#include "archive/store/s3/variables.h"
#include "base/status.h"
#include "strata/archive_options.h"

namespace strata::archive::s3 {

// Where the requests for one bucket go. It contains no secret.
struct Address {
  std::string url = {};   // to connect to: scheme, host and port
  std::string host = {};  // the Host header, which omits a default port
  std::string path = {};  // of the bucket, without a final "/"; may be empty
  std::string region = {};

  bool tls() const { return url.starts_with("https:"); }
};

// Applies the defaults of S3Options, without using the network. An endpoint
// without a scheme means https, and one may have a path.
StatusOr<Address> AddressOf(const std::string& bucket, const S3Options& options,
                            const Variables& variables);

}  // namespace strata::archive::s3

#endif  // STRATA_ARCHIVE_STORE_S3_ADDRESS_H_
