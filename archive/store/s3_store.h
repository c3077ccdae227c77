#pragma once

#include <memory>

#include "archive/store/object_store.h"
#include "archive/store/s3/bucket.h"
#include "archive/store/url.h"

namespace strata::archive {

// Stores each object under the key `url.prefix` + name.
std::unique_ptr<ObjectStore> NewS3Store(ArchiveUrl url, s3::BucketParts parts);

}  // namespace strata::archive
