#pragma once

#include <string>

#include "base/status.h"
#include "extras/archive/store/s3/variables.h"
#include "strata/archive_options.h"

namespace strata::archive::s3 {

// Where the requests for a bucket or a service go. It contains no secret.
struct Address {
  std::string url = {};   // to connect to: scheme, host and port
  std::string host = {};  // the Host header, which omits a default port
  std::string path = {};  // of the bucket, without a final "/"; may be empty
  std::string region = {};

  bool tls() const { return url.starts_with("https:"); }
};

// The URL of a service such as "s3" in one of AWS's regions.
std::string AwsEndpoint(const std::string& service, const std::string& region);

// Fills in all but the region. An endpoint without a scheme means https, and
// one may have a path. Errors call it `what`.
StatusOr<Address> ParseAddress(const std::string& what,
                               const std::string& endpoint);

// Applies the defaults of S3Options, without using the network.
StatusOr<Address> AddressOf(const std::string& bucket, const S3Options& options,
                            const Variables& variables);

}  // namespace strata::archive::s3
