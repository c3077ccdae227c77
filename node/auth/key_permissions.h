#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/key_bounds.h"

namespace strata::node {

// The keys that a user may read, or write: all ranges that the user's roles
// grant, merged once, so that a check is one search. A value.
class KeyPermissions {
 public:
  // An empty range, which early releases of etcd let an administrator grant,
  // grants nothing.
  void Grant(const KeyRange& range);
  // Call after the last Grant, before Covers.
  void Merge();

  // Whether every key of `range` is granted. For a range that ends before it
  // begins, only its first key is checked. (etcd does the same or denies it,
  // depending on the shape of its interval tree.)
  bool Covers(const KeyRange& range) const;
  // The first key after `key` that is not granted; empty if there is none.
  // REQUIRES: `key` is granted
  std::string_view GrantedUntil(std::string_view key) const {
    return FindAt(key)->end;
  }

 private:
  // [begin, end). An empty end is the end of the key space.
  // The last of merged_ that begins at `key` or before; null: there is none.
  const KeyBounds* FindAt(std::string_view key) const;

  std::vector<KeyBounds> granted_;  // since the last Merge
  std::vector<KeyBounds> merged_;   // in order, with gaps between them
};

}  // namespace strata::node
