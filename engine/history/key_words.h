#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "engine/history/policy.h"

namespace strata::engine::keep {

// Finds the keys that are within a key range in an unsorted list, while reading
// few of the other keys. It compares one integer for each key, called its word.
//
// A key's word is its eight bytes after the prefix that all keys share: for
// "pods/web/1" and "pods/db/7", those are "web/1" and "db/7", padded with
// zeros. A greater key never has a smaller word. This object borrows the first
// key.
class KeyWords {
 public:
  // REQUIRES: !items.empty()
  void Assign(const auto& items) {
    shared_ = items.front().key;
    for (const auto& item : items) {
      if (!item.key.starts_with(shared_))
        shared_ = {shared_.begin(),
                   std::ranges::mismatch(shared_, item.key).in1};
    }
    words_.clear();
    words_.reserve(items.size());
    for (const auto& item : items) words_.push_back(WordOf(item.key));
  }

  // Calls visit(place) for each key that may be in `keys`, in the list's order.
  void ForEachCandidate(const KeyBounds& keys, const auto& visit) const {
    const uint64_t low = BoundOf(keys.begin);
    const uint64_t high = keys.end.empty() ? UINT64_MAX : BoundOf(keys.end);
    size_t place = 0;
    for (const uint64_t word : words_) {
      if (word - low <= high - low) visit(place);
      ++place;
    }
  }

  size_t bytes() const { return words_.size() * sizeof(uint64_t); }

 private:
  uint64_t WordOf(std::string_view key) const {
    key.remove_prefix(shared_.size());
    if (key.size() >= sizeof(uint64_t)) return LoadBig64(key.data());
    std::array<char, sizeof(uint64_t)> padded = {};
    key.copy(padded.data(), padded.size());
    return LoadBig64(padded.data());
  }
  uint64_t BoundOf(std::string_view key) const {
    if (key.starts_with(shared_)) return WordOf(key);
    return key < shared_ ? 0 : UINT64_MAX;
  }

  std::string_view shared_;
  std::vector<uint64_t> words_;
};

}  // namespace strata::engine::keep
