#pragma once

#include <string_view>

#include "base/status.h"
#include "extras/archive/store/s3/signature.h"
#include "strata/archive_options.h"

namespace strata::archive::s3 {

// The headers that request server-side encryption. S3 refuses them on a GET.
StatusOr<Headers> EncryptionHeaders(const S3Options& options);

// The checksum without which a bucket with Object Lock refuses an upload.
Headers::value_type ChecksumHeader(std::string_view body);

}  // namespace strata::archive::s3
