#pragma once

#include <string>
#include <string_view>

#include "base/status.h"

namespace strata::archive {

// Where an archive is stored: either `directory` or `bucket` is set.
struct ArchiveUrl {
  std::string directory = {};  // absolute
  std::string bucket = {};
  std::string prefix = {};  // empty, or ending in "/"
};

// Parses "file:///directory", in which %XX is decoded, or "s3://bucket/prefix",
// which is taken literally, as AWS's tools do. An accepted URL contains no
// secret, and an error does not repeat one.
StatusOr<ArchiveUrl> ParseArchiveUrl(std::string_view url);

}  // namespace strata::archive
