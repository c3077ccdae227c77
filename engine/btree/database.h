#ifndef STRATA_ENGINE_BTREE_DATABASE_H_
#define STRATA_ENGINE_BTREE_DATABASE_H_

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

// When the free pages of a file are found that stores no list of them. These
// values are for everyone; tests have others.
struct SearchOptions {
  // A file up to this size is walked by its open, in some 15 ms: damage is
  // refused, and the free pages are known at once. So is one without the mark.
  uint64_t walked_bytes = 16 << 20;
  // Else they are searched for while the file is in use. Each commit reads so
  // many pages for it, or more if it is large. Scrubs and shrinking help too.
  uint64_t pages_per_commit = 256;
  // By this share of it the file may grow although it has free pages, in all
  // its opens together. Then the search comes before the commit.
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

#endif  // STRATA_ENGINE_BTREE_DATABASE_H_
