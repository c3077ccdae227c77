#ifndef STRATA_ENGINE_INDEX_KEY_SLOTS_H_
#define STRATA_ENGINE_INDEX_KEY_SLOTS_H_

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"

namespace strata::engine {

// The 8 bytes of a key that follow the first `common`, padded with zeros, as
// a number. Two keys with different heads sort as their heads do.
// REQUIRES: the key has the common bytes
inline uint64_t HeadOfKey(std::string_view key, size_t common) {
  const size_t left = key.size() - common;
  if (left >= 8) return LoadBig64(key.data() + common);
  char bytes[8] = {};
  key.copy(bytes, left, common);  // an empty key may have a null data()
  return LoadBig64(bytes);
}

// How many of `size` sorted heads are below `head`. It looks at one head of
// each cache line, and then at those of one line. No load depends on another,
// so the processor waits for memory once, and not at each step as in a binary
// search.
inline size_t CountHeadsBelow(const uint64_t* heads, size_t size,
                              uint64_t head) {
  constexpr size_t kLine = 8;
  size_t lines = 0;
  for (size_t i = kLine - 1; i < size; i += kLine)
    lines += heads[i] < head ? 1 : 0;
  size_t count = lines * kLine;
  const size_t end = std::min(count + kLine - 1, size);
  for (size_t i = count; i < end; ++i) count += heads[i] < head ? 1 : 0;
  return count;
}

// The slot in which `key` probably is, by the heads alone; `size` if in none.
inline size_t GuessByHead(const uint64_t* heads, size_t size, size_t common,
                          std::string_view key) {
  if (key.size() < common) return size;
  return CountHeadsBelow(heads, size, HeadOfKey(key, common));
}

// The first of `size` sorted keys that is >= `key`; `*equal` says whether it is
// equal. `heads` are the heads of those keys, `head` is that of `key`; only
// ties look at the keys themselves, which `key_at` gives.
template <typename KeyAt>
size_t LowerBoundByHead(const uint64_t* heads, size_t size, uint64_t head,
                        std::string_view key, const KeyAt& key_at,
                        bool* equal) {
  size_t low = CountHeadsBelow(heads, size, head);
  size_t high = low;
  while (high < size && heads[high] == head) ++high;
  while (low < high) {
    const size_t middle = (low + high) / 2;
    const int order = key_at(middle).compare(key);
    if (order == 0) {
      *equal = true;
      return middle;
    }
    if (order < 0) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

// The length of the common prefix of two keys.
inline size_t CommonOfKeys(std::string_view a, std::string_view b) {
  const size_t n = std::min(a.size(), b.size());
  size_t i = 0;
  while (i < n && a[i] == b[i]) ++i;
  return i;
}

// How a search reads an item's key, unless its caller has to verify it first.
struct PlainKey {
  template <typename T>
  std::string_view operator()(const T* item) const {
    return item->key();
  }
};

// A small sorted array of things that have a key(), searched with few cache
// misses: beside each pointer lie the 8 bytes of its key that follow what all
// keys of the array have in common, as a number that sorts as they do. Only
// ties look at the keys themselves.
//
//   keys  /pods/a1  /pods/a2  /pods/b      common: 6 bytes  "/pods/"
//   heads       a1        a2        b
//
// Holds pointers, owns nothing. A value.
template <typename T, size_t kCapacity>
class KeySlots {
 public:
  size_t size() const { return size_; }
  bool full() const { return size_ == kCapacity; }
  T* operator[](size_t i) const { return items_[i]; }

  // The first slot whose key is >= `key`; `*equal` says whether it is equal.
  // Searches read keys only through `key_of`.
  template <typename KeyOf>
  size_t LowerBound(std::string_view key, bool* equal, KeyOf&& key_of) const {
    WarmItems();
    return Search(key, equal, key_of);
  }

  // The slot whose key is `key`, or kNowhere. Skips the check of the common
  // prefix: a match is confirmed on the whole key.
  static constexpr size_t kNowhere = SIZE_MAX;
  template <typename KeyOf>
  size_t Find(std::string_view key, KeyOf&& key_of) const {
    if (key.size() < common_) return kNowhere;
    WarmItems();
    bool equal = false;
    const size_t slot = LowerBoundAfterCommon(key, &equal, key_of);
    return equal ? slot : kNowhere;
  }

  // See GuessByHead.
  size_t Guess(std::string_view key) const {
    return GuessByHead(heads_, size_, common_, key);
  }
  // Ask for what a search reads, but for the keys, to be cached.
  void WarmHeads() const {
    PrefetchLines(this, sizeof(*this) - sizeof(items_));
  }
  // Of all slots, so that it need not wait for size_.
  void WarmItems() const { PrefetchLines(items_, sizeof(items_)); }

  // The number of slots with keys <= `key`. Seldom reads an item.
  size_t UpperBound(std::string_view key) const {
    bool equal;
    const size_t slot = Search(key, &equal, PlainKey());
    return slot + (equal ? 1 : 0);
  }

  // Whether `key` has the prefix that all keys have in common. If so, inserting
  // it reads no more keys than this call; if not, it reads all.
  template <typename KeyOf>
  bool SharesPrefix(std::string_view key, KeyOf&& key_of) const {
    return size_ > 0 && CompareCommon(key, key_of) == 0;
  }

  // REQUIRES: !full(), and the keys stay sorted
  void Insert(size_t slot, T* item) {
    const bool fits = SharesPrefix(item->key(), PlainKey());
    std::copy_backward(items_ + slot, items_ + size_, items_ + size_ + 1);
    std::copy_backward(heads_ + slot, heads_ + size_, heads_ + size_ + 1);
    items_[slot] = item;
    ++size_;
    if (fits) {
      heads_[slot] = HeadOfKey(item->key(), common_);
    } else {
      Rehead();
    }
  }

  // Replaces the contents with `size` sorted items from `item_at`.
  template <typename ItemAt>
  void Assign(size_t size, const ItemAt& item_at) {
    size_ = static_cast<uint32_t>(size);
    for (size_t i = 0; i < size; ++i) items_[i] = item_at(i);
    Rehead();
  }

  // Like Assign() above, with known heads: only the first key is read.
  template <typename ItemAt>
  void Assign(size_t size, size_t common, const uint64_t* heads,
              const ItemAt& item_at) {
    size_ = static_cast<uint32_t>(size);
    for (size_t i = 0; i < size; ++i) items_[i] = item_at(i);
    std::copy_n(heads, size, heads_);
    SetCommon(common);
  }

  // REQUIRES: the keys are equal
  void Replace(size_t slot, T* item) { items_[slot] = item; }

  void Erase(size_t slot) {
    std::copy(items_ + slot + 1, items_ + size_, items_ + slot);
    std::copy(heads_ + slot + 1, heads_ + size_, heads_ + slot);
    --size_;
  }

  // Moves the slots from `from` on to the end of `to`.
  void MoveTail(size_t from, KeySlots* to) {
    std::copy(items_ + from, items_ + size_, to->items_ + to->size_);
    to->size_ += static_cast<uint32_t>(size_ - from);
    size_ = static_cast<uint32_t>(from);
    Rehead();
    to->Rehead();
  }

 private:
  template <typename KeyOf>
  size_t Search(std::string_view key, bool* equal, KeyOf&& key_of) const {
    *equal = false;
    if (size_ == 0) return 0;
    const int side = CompareCommon(key, key_of);
    if (side != 0) return side < 0 ? 0 : size_;
    return LowerBoundAfterCommon(key, equal, key_of);
  }

  // `*equal` is always right; the slot only if `key` has the common prefix.
  template <typename KeyOf>
  size_t LowerBoundAfterCommon(std::string_view key, bool* equal,
                               KeyOf&& key_of) const {
    return LowerBoundByHead(
        heads_, size_, HeadOfKey(key, common_), key,
        [&](size_t i) { return key_of(items_[i]); }, equal);
  }

  // Compares `key` with the common prefix: negative if it sorts before all
  // keys, positive if after them, 0 if it has the prefix.
  template <typename KeyOf>
  int CompareCommon(std::string_view key, KeyOf&& key_of) const {
    const size_t n = std::min<size_t>(common_, key.size());
    const std::string_view common = common_ <= kInline
                                        ? std::string_view(inline_, common_)
                                        : key_of(items_[0]);
    const int order = key.substr(0, n).compare(common.substr(0, n));
    if (order != 0) return order;
    return key.size() < common_ ? -1 : 0;
  }

  void SetCommon(size_t common) {
    common_ = static_cast<uint32_t>(common);
    if (common_ <= kInline) {
      std::memcpy(inline_, items_[0]->key().data(), common_);
    }
  }

  void Rehead() {
    if (size_ == 0) return;
    SetCommon(size_ == 1
                  ? items_[0]->key().size()
                  : CommonOfKeys(items_[0]->key(), items_[size_ - 1]->key()));
    for (size_t i = 0; i < size_; ++i)
      heads_[i] = HeadOfKey(items_[i]->key(), common_);
  }

  // A common prefix up to this length is stored inline, so that a search need
  // not read it from the first key.
  static constexpr size_t kInline = 40;

  uint32_t size_ = 0;
  uint32_t common_ = 0;  // bytes that all keys begin with
  char inline_[kInline];
  uint64_t heads_[kCapacity];
  T* items_[kCapacity];
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_INDEX_KEY_SLOTS_H_
