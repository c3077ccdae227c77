#ifndef STRATA_ENGINE_BTREE_FIND_MANY_H_
#define STRATA_ENGINE_BTREE_FIND_MANY_H_

#include <span>
#include <string_view>

#include "base/env.h"
#include "engine/btree/cursor.h"
#include "engine/btree/page/read_ahead.h"

namespace strata::engine::btree {

// The caller of FindMany may stop before it has used all large values.
inline constexpr uint64_t kMaxOverflowAheadBytes = 8 << 20;

// Applies the calling thread's ReadAheadPolicy to `keys` searches in `source`.
ReadAhead ChooseReadAhead(const PageSource& source, size_t keys);

// Searches for several keys together, so that their cache misses overlap, and
// sets `values[i]` to the value of `keys[i]`. It leaves a value unchanged if
// the key is missing, the bucket is inline, or the search meets damage or a
// page with overflow; Find then has the result.
//
// With `read_ahead` their disk reads overlap too: it requests all pages of a
// level before it reads one, and then their overflow pages.
// REQUIRES: values.size() == keys.size(); `source` starts at mapping.data()
void FindMany(const PageSource& source, const Bucket& bucket,
              std::span<const std::string_view> keys,
              std::span<std::string_view> values, const Mapping& mapping,
              ReadAhead read_ahead);

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_FIND_MANY_H_
