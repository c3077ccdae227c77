#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/logger.h"
#include "engine/backend.h"
#include "engine/btree/draft.h"
#include "engine/btree/page_file.h"
#include "strata/storage_options.h"

namespace strata::engine::btree {

// When to find the free pages of a file that stores no freelist. Only tests
// change these values.
struct SearchOptions {
  // The open walks a file up to this size, in about 1 ms: it refuses damage,
  // and finds all free pages. It also walks any file without the mark.
  uint64_t walked_bytes = 1 << 20;
  // Otherwise the search runs while the file is in use. Each commit reads this
  // many pages for it, or more if it is large. Scrubs and shrinks advance it
  // too.
  uint64_t pages_per_commit = 256;
  // The fraction by which the file may grow, over all its opens, although it
  // has free pages. Beyond that, the search finishes before the commit.
  double growth_max = 1.0 / 16;
};

// A backend that reads and writes rows as they are stored in the file. Its
// views are StateViews.
class FileBackend : public Backend {
 public:
  // Like Write(), for all that `fill` adds. An error that is not the draft's
  // own leaves the backend usable.
  using Fill = std::function<Status(Draft* draft)>;
  virtual Status WriteDraft(const Fill& fill) = 0;
};

// Returns a FileBackend. OpenBtreeBackend() adds compression to it.
StatusOr<std::unique_ptr<Backend>> OpenDatabase(
    Env* env, const std::string& path, const BtreeOptions& options,
    Logger* logger, const SearchOptions& search = {});

}  // namespace strata::engine::btree
