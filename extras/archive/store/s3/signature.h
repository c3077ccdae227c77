#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "extras/archive/store/s3/credentials.h"

// AWS Signature Version 4, as S3 applies it: the path is encoded once, and is
// not normalized.
namespace strata::archive::s3 {

// By their names in lower case. The values contain no white space.
using Headers = std::map<std::string, std::string>;

// Nothing in it is percent-encoded.
struct UnsignedRequest {
  std::string method = {};
  std::string host = {};  // the Host header
  std::string path = {};
  std::map<std::string, std::string> query = {};
  std::string body_sha256 = {};  // Sha256Hex of the body
  Headers headers = {};
};

struct SignedRequest {
  std::string target = {};  // the encoded path and query
  // To be sent in addition to Host.
  std::vector<std::pair<std::string, std::string>> headers = {};
};

std::string Sha256Hex(std::string_view bytes);
// Percent-encodes the names and values, for a URL or a form.
std::string CanonicalQuery(const std::map<std::string, std::string>& query);

// `wall_now` is in nanoseconds since 1970.
SignedRequest Sign(const UnsignedRequest& request,
                   const Credentials& credentials, const std::string& region,
                   int64_t wall_now);

}  // namespace strata::archive::s3
