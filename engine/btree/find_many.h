#pragma once

#include <span>
#include <string_view>

#include "base/env.h"
#include "engine/btree/cursor.h"
#include "engine/btree/leaf_table.h"
#include "engine/btree/page/read_ahead.h"
#include "engine/mapped_view.h"

namespace strata::engine::btree {

// The caller of FindMany may stop before it has used all large values.
inline constexpr uint64_t kMaxOverflowAheadBytes = 8 << 20;

// Searches the key table for several changes together, so that their cache
// misses overlap. Sets each empty entry of `values` to the value of the last
// element up to that change. It verifies nothing: after damage a value stays
// empty, or is some other part of the file. Rarely, it is a neighbor's.
//
// With `read_ahead` the disk reads overlap too: it searches for all changes,
// and requests all pages of a level before it reads one. It then returns
// whether it met overflow pages. `leaves` saves it the branches.
//
// REQUIRES: values.size() == ids.size() <= MappedView::kLocateRows; `source`
// starts at mapping.data()
bool FindMany(const PageSource& source, const Bucket& bucket,
              std::span<const ChangeId> ids, std::span<std::string_view> values,
              const Mapping& mapping, ReadAhead read_ahead,
              const LeafTable* leaves = nullptr);

}  // namespace strata::engine::btree
