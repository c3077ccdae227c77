#pragma once

#include <chrono>
#include <cstdint>

#include "base/loop.h"
#include "strata/storage_options.h"

namespace strata::engine {

struct ScrubStats {
  uint64_t passes = 0;  // that came to the file's end
  uint64_t bytes = 0;
  uint64_t faults = 0;  // one that stays is met in each pass
};

}  // namespace strata::engine
