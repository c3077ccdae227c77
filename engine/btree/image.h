#pragma once

#include <string>

#include "engine/backend.h"
#include "engine/btree/page/meta.h"

namespace strata::engine::btree {

// The four pages of a file without buckets, as bbolt makes it: two metas, an
// empty freelist, an empty leaf as the bucket of buckets.
std::string EmptyImage(uint32_t page_size);

// Writes a whole file with the ten tables and the contents of `view`, which may
// be of any backend; with a null view the tables are empty. Every page has a
// checksum. `sink` receives the bytes in file order.
Status WriteImage(const View* view, uint32_t page_size,
                  const Backend::Sink& sink);

}  // namespace strata::engine::btree
