#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "extras/archive/store/object_store.h"
#include "strata/archive_options.h"

namespace strata::archive {

// The pointers must outlive the store.
struct StoreDeps {
  Env* env = nullptr;
  const Loop* clock = nullptr;  // only its time is read
  Logger* logger = nullptr;     // may be null
  // For temporary names and jitter. It should differ between processes.
  uint64_t random_seed = 0;
  // The process's environment variables. Only AWS_* are used.
  std::map<std::string, std::string> variables = {};
};

// Opens "file:///directory" or "s3://bucket/prefix". Fails only for a
// configuration error: the destination is not contacted, so it may be
// unavailable. The directory or the bucket is never created; while it is
// missing, the store's calls return FailedPrecondition.
StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(std::string_view url,
                                                       const S3Options& s3,
                                                       const StoreDeps& deps);

}  // namespace strata::archive
