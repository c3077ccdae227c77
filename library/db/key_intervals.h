#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/key_bounds.h"

namespace strata::api {

bool Overlap(const KeyBounds& a, const KeyBounds& b);
bool IsOneKey(const KeyBounds& keys);
// A prefix of all of `keys`: the key of a single one, and the prefix that
// selects a range. Borrows from `keys`.
std::string_view StemOf(const KeyBounds& keys);
std::string_view CommonPrefix(std::string_view a, std::string_view b);

// A set of keys, as intervals that neither overlap nor touch. A value.
class KeyIntervals {
 public:
  // Adds `keys`, and returns the parts that were new, in ascending order.
  std::vector<KeyBounds> Add(KeyBounds keys);

  bool empty() const { return ends_.empty(); }
  size_t size() const { return ends_.size(); }
  bool Contains(std::string_view key) const;
  // Removes this set's keys from both ends of `keys`.
  KeyBounds Trim(KeyBounds keys) const;
  // In ascending order.
  std::vector<KeyBounds> List() const;

 private:
  // By begin. An empty end is no bound.
  std::map<std::string, std::string, std::less<>> ends_;
};

}  // namespace strata::api
