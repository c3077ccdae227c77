#pragma once

#include <cstdint>

#include "base/types.h"

namespace strata::engine::btree {

using PageId = TaggedInt<struct PageIdTag, uint64_t>;
// A transaction: one more with each commit.
using TxId = TaggedInt<struct TxIdTag, uint64_t>;

}  // namespace strata::engine::btree
