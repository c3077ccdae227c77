#ifndef STRATA_ENGINE_BTREE_FIND_MANY_H_
#define STRATA_ENGINE_BTREE_FIND_MANY_H_

#include <span>
#include <string_view>

#include "engine/btree/cursor.h"

namespace strata::engine::btree {

// Searches for several keys side by side, so that their cache misses overlap,
// and sets `values[i]` to the value of `keys[i]`. It leaves a value as it is if
// the key is missing, the bucket is inline, or the search meets damage or a
// page with overflow; Find then has the result. REQUIRES: values.size() ==
// keys.size()
void FindMany(const PageSource& source, const Bucket& bucket,
              std::span<const std::string_view> keys,
              std::span<std::string_view> values);

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_FIND_MANY_H_
