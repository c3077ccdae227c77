#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"

namespace strata::console {

// Keys in which some bytes occur, in any place after the prefix.
struct KeySearchRequest {
  std::string prefix = {};
  std::string text = {};
  std::string from = {};   // `next` of the step before; empty: the first step
  Revision revision = {};  // 0: the newest
  size_t max_found = 100;
  size_t max_looked_at = 20'000;
  // The page also ends once its keys have this many bytes.
  size_t max_bytes = 256 << 10;
};

struct KeySearch {
  std::vector<std::string> found = {};
  uint64_t looked_at = 0;
  std::string next = {};  // where the next step begins; empty: that was all
  Revision revision = {};
};

// One step of a search through all keys. The errors are Store::Range's.
StatusOr<KeySearch> SearchKeys(const engine::Store& store,
                               const KeySearchRequest& request);

}  // namespace strata::console
