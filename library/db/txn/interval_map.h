#pragma once

#include <iterator>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "library/db/key_intervals.h"

namespace strata::api {

// Maps intervals of keys, which may overlap, to values.
//
// The entries are sorted by their stems (StemOf). An entry can overlap an
// interval only if its stem is in that interval, or is a prefix of its first
// key. So a search never visits other keys or other prefixes.
template <typename Value>
class IntervalMap {
  struct Key {
    size_t stem_size;
    KeyBounds keys;

    std::string_view stem() const { return {keys.begin.data(), stem_size}; }
  };
  struct Order {
    using is_transparent = void;

    bool operator()(const Key& a, const Key& b) const {
      if (const int order = a.stem().compare(b.stem())) return order < 0;
      return std::tie(a.keys.begin, a.keys.end) <
             std::tie(b.keys.begin, b.keys.end);
    }
    bool operator()(const Key& a, std::string_view b) const {
      return a.stem() < b;
    }
    bool operator()(std::string_view a, const Key& b) const {
      return a < b.stem();
    }
  };

 public:
  // Has `first.keys`, and the value in `second`. Valid until it is erased.
  using Entry = typename std::map<Key, Value, Order>::iterator;

  // Fastest in ascending order.
  Entry FindOrAdd(KeyBounds keys) {
    const size_t stem_size = StemOf(keys).size();
    return entries_.try_emplace(entries_.end(), {stem_size, std::move(keys)});
  }
  void Erase(Entry entry) { entries_.erase(entry); }

  // Calls visit(Value&) for each entry that has one of `keys`. Allocates
  // nothing.
  template <typename Visit>
  void ForEachOverlap(const KeyBounds& keys, const Visit& visit) {
    const std::string_view begin = keys.begin;
    Entry at = entries_.lower_bound(begin);
    for (Entry in = at; in != entries_.end() && keys.Contains(in->first.stem());
         ++in) {
      if (Overlap(in->first.keys, keys)) visit(in->second);
    }
    while (at != entries_.begin()) {
      const std::string_view stem = (--at)->first.stem();
      if (!begin.starts_with(stem)) {
        at = entries_.upper_bound(CommonPrefix(begin, stem));
      } else if (Overlap(at->first.keys, keys)) {
        visit(at->second);
      }
    }
  }

 private:
  std::map<Key, Value, Order> entries_;
};

}  // namespace strata::api
