#pragma once

#include <cstdint>
#include <string>

#include "cmd/utl/common/context.h"

namespace strata::utl {

// As `etcdutl snapshot status` computes it.
struct SnapshotStatus {
  uint32_t hash = 0;      // of all buckets' names, keys and values
  uint64_t revision = 0;  // the last one in the key table
  uint64_t records = 0;   // of all buckets
  uint64_t keys = 0;      // that exist at the last revision
  uint64_t bytes = 0;     // up to the high water mark
  std::string version;    // the storage version; empty before 3.6
};

// Checks the file first; DataLoss, with etcd's text, if it is damaged or does
// not match the SHA-256 at its end. Unavailable if it is in use.
StatusOr<SnapshotStatus> ReadSnapshotStatus(const Context& context,
                                            const std::string& path);

}  // namespace strata::utl
