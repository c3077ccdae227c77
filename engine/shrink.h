#pragma once

#include <cstdint>

#include "base/loop.h"
#include "strata/storage_options.h"

namespace strata::engine {

// A reader whose state of the backend is no longer the newest.
struct OldReader {
  uint64_t id = 0;  // of the state
  Duration age = {};
  uint64_t pinned_bytes = 0;  // that could be used again but for it
};

}  // namespace strata::engine
