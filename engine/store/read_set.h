#pragma once

#include <span>
#include <string_view>

#include "engine/requests.h"

namespace strata::engine {

// What a transaction has read, all at one revision, and what else it requires.
// Borrows everything.
struct ReadSet {
  struct Key {
    std::string_view key;
    Revision mod_revision;  // 0: the key did not exist
  };

  // 0 if the caller does not vouch for `keys` at any revision.
  Revision revision = {};
  std::span<const Key> keys = {};
  // The caller holds a PinnedReader that can read `revision`.
  std::span<const KeyRange> ranges = {};
  // These may count keys (engine/store/own_compares.h).
  std::span<const Compare> compares = {};
};

}  // namespace strata::engine
