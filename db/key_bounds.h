#ifndef STRATA_DB_KEY_BOUNDS_H_
#define STRATA_DB_KEY_BOUNDS_H_

#include <algorithm>
#include <string>
#include <string_view>

#include "base/strings.h"
#include "strata/requests.h"

namespace strata::api {

// The smallest key, and as the end of a KeyRange: no upper bound.
inline constexpr std::string_view kZeroKey("\0", 1);

inline constexpr std::string_view kOneKey("\1", 1);

// The smallest key that is greater than `key`.
inline std::string KeyAfter(std::string_view key) {
  return std::string(key).append(kZeroKey);
}

// The keys in [begin, end). A value.
struct KeyBounds {
  // Intersects the three fields of IteratorOptions or ChangesOptions.
  template <typename Options>
  static KeyBounds Of(const Options& options) {
    KeyBounds bounds{
        std::string(std::max({options.begin, options.prefix, kZeroKey})),
        std::string(options.end)};
    if (options.prefix.empty()) return bounds;
    const std::string prefix_end = PrefixEnd(options.prefix);
    if (prefix_end != kZeroKey) bounds.LowerEnd(prefix_end);
    return bounds;
  }

  friend bool operator==(const KeyBounds&, const KeyBounds&) = default;

  // An empty `key` changes nothing.
  void LowerEnd(std::string_view key) {
    if (!key.empty() && (end.empty() || key < end)) end = key;
  }
  bool empty() const { return !end.empty() && begin >= end; }
  bool Contains(std::string_view key) const {
    return key >= begin && (end.empty() || key < end);
  }
  // Borrows from this object.
  KeyRange range() const {
    // An `end` of kZeroKey is a bound here, and none in a KeyRange.
    if (end == kZeroKey) return {kOneKey, kOneKey};
    return {begin, end.empty() ? kZeroKey : std::string_view(end)};
  }

  std::string begin = {};  // never empty
  std::string end = {};    // empty: no bound
};

}  // namespace strata::api

#endif  // STRATA_DB_KEY_BOUNDS_H_
