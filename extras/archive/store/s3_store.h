#pragma once

#include <memory>

#include "extras/archive/store/object_store.h"
#include "extras/archive/store/s3/bucket.h"
#include "extras/archive/store/url.h"

namespace strata::archive {

// Stores each object under the key `url.prefix` + name.
std::unique_ptr<ObjectStore> NewS3Store(ArchiveUrl url, s3::BucketParts parts);

}  // namespace strata::archive
