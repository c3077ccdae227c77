#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "engine/backend.h"
#include "engine/btree/page_file.h"
#include "strata/storage_options.h"

namespace strata::engine::btree {

// When to find the free pages of a file that stores no freelist. Only tests
// change these values.
struct SearchOptions {
  // The open walks a file up to this size, in about 15 ms: it refuses damage,
  // and finds all free pages. It also walks any file without the mark.
  uint64_t walked_bytes = 16 << 20;
  // Otherwise the search runs while the file is in use. Each commit reads this
  // many pages for it, or more if it is large. Scrubs and shrinks advance it
  // too.
  uint64_t pages_per_commit = 256;
  // The fraction by which the file may grow, over all its opens, although it
  // has free pages. Beyond that, the search finishes before the commit.
  double growth_max = 1.0 / 16;
};

// Changes of a bucket that is not a table, sorted by key. If there are none,
// the bucket is only created.
struct BucketChanges {
  std::string_view bucket;
  std::vector<Change> changes;
};

// A backend that reads and writes rows as they are stored in the file. Its
// views are StateViews.
class FileBackend : public Backend {
 public:
  // Like Write(), but the same commit changes `buckets`, and its meta and all
  // later ones have kCompressedVersion. REQUIRES: !buckets.empty()
  virtual Status WriteCompressed(const Batch& batch,
                                 const std::vector<BucketChanges>& buckets) = 0;
};

// Returns a FileBackend. OpenBtreeBackend() adds compression to it.
StatusOr<std::unique_ptr<Backend>> OpenDatabase(
    Env* env, const std::string& path, const BtreeOptions& options,
    Logger* logger, const SearchOptions& search = {});

}  // namespace strata::engine::btree
