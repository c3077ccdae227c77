#pragma once

#include <cstdint>

#include "engine/store/store.h"

namespace strata::engine {

// The keys that a user can read. A skip of revisions is a change of the empty
// key, which stats() counts, as etcd's metric does.
inline uint64_t CountKeys(const Store& store) {
  const uint64_t skips = store.KeyChanges("", store.revision(), 1).size();
  const auto keys = static_cast<uint64_t>(store.stats().keys);
  return keys > skips ? keys - skips : 0;
}

}  // namespace strata::engine
