#pragma once

#include <vector>

#include "engine/key_bounds.h"
#include "strata/types.h"

namespace strata::api {

// The keys of one attempt of a transaction. No interval is empty.
struct Footprint {
  std::vector<KeyBounds> reads = {};
  std::vector<KeyBounds> writes = {};
  Revision revision{};  // of the reads
};

}  // namespace strata::api
