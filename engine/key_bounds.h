#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/strings.h"
#include "strata/requests.h"

namespace strata {

// The smallest key, and as the end of a KeyRange: no upper bound.
inline constexpr std::string_view kZeroKey("\0", 1);

inline constexpr std::string_view kOneKey("\1", 1);

// The smallest key that is greater than `key`.
inline std::string KeyAfter(std::string_view key) {
  return std::string(key).append(kZeroKey);
}

// The keys in [begin, end); by default all. Unlike etcd's KeyRange, it owns its
// bounds, and has no special form for one key.
struct KeyBounds {
  // REQUIRES: range.key is not empty
  static KeyBounds Of(const KeyRange& range) {
    if (range.single()) return OfKey(range.key);
    return {std::string(range.key),
            range.open_ended() ? std::string() : std::string(range.end)};
  }
  static KeyBounds OfKey(std::string_view key) {
    return {std::string(key), KeyAfter(key)};
  }
  static KeyBounds OfPrefix(std::string_view prefix) {
    return prefix.empty() ? KeyBounds() : Of({prefix, PrefixEnd(prefix)});
  }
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
  // For the codecs of stored rows.
  friend void Fields(auto& io, KeyBounds& keys) { io(keys.begin, keys.end); }

  bool EndsAfter(std::string_view key) const {
    return end.empty() || key < end;
  }
  bool empty() const { return !EndsAfter(begin); }
  bool Contains(std::string_view key) const {
    return key >= begin && EndsAfter(key);
  }
  KeyBounds Within(const KeyBounds& other) const {
    return {std::max(begin, other.begin),
            !other.end.empty() && EndsAfter(other.end) ? other.end : end};
  }
  // An empty `key` changes nothing.
  void LowerEnd(std::string_view key) {
    if (!key.empty() && EndsAfter(key)) end = key;
  }
  // REQUIRES: `front` is the first part of these keys
  void RemoveFront(const KeyBounds& front) {
    *this =
        front.end == end ? KeyBounds{begin, begin} : KeyBounds{front.end, end};
  }
  // Borrows from this object.
  KeyRange range() const {
    // An `end` of kZeroKey is a bound here, and none in a KeyRange.
    if (end == kZeroKey) return {kOneKey, kOneKey};
    return {begin, end.empty() ? kZeroKey : std::string_view(end)};
  }

  std::string begin = std::string(kZeroKey);  // never empty
  std::string end = {};                       // empty: no bound
};

}  // namespace strata
