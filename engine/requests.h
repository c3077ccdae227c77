#pragma once

#include "base/types.h"
#include "strata/requests.h"

namespace strata::engine {

struct HashKvResult {
  uint32_t hash = 0;
  Revision current{};  // of the store
  Revision compact_revision{};
  Revision hash_revision{};  // the last revision hashed
};

}  // namespace strata::engine
