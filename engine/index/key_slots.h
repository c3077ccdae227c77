#pragma once

#include <algorithm>
#include <bit>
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
  if (left == 0) return 0;
  if (key.size() >= 8) {
    return LoadBig64(key.data() + key.size() - 8) << (64 - 8 * left);
  }
  char bytes[8] = {};
  key.copy(bytes, left, common);
  return LoadBig64(bytes);
}

// Like a.compare(b), but without a call for short keys.
inline int CompareKeys(std::string_view a, std::string_view b) {
  const size_t size = std::min(a.size(), b.size());
  if (size < 8 || size > 32) return a.compare(b);
  for (size_t i = 0; i < size; i += 8) {
    const size_t at = std::min(i, size - 8);
    const uint64_t left = LoadBig64(a.data() + at);
    const uint64_t right = LoadBig64(b.data() + at);
    if (left != right) return left < right ? -1 : 1;
  }
  return int{a.size() > size} - int{b.size() > size};
}

// How many of the sorted heads are below `head`. It reads one head of each
// cache line, and then those of one line, without a branch. No load of a round
// depends on another, so the CPU waits for memory once, and not at each step as
// in a binary search.
template <size_t kHeads>
size_t CountHeadsBelow(const uint64_t (&heads)[kHeads], uint64_t head) {
  constexpr size_t kLine = 8;
  static_assert(kHeads % kLine == 0);
  size_t lines = 0;
#pragma GCC unroll 8
  for (size_t i = kLine; i < kHeads; i += kLine)
    lines += heads[i - 1] < head ? 1 : 0;
  size_t count = lines * kLine;
#pragma GCC unroll 8
  for (size_t i = 0; i < kLine; ++i)
    count += heads[lines * kLine + i] < head ? 1 : 0;
  return count;
}

// The length of the common prefix of two keys.
inline size_t CommonOfKeys(std::string_view a, std::string_view b) {
  const size_t n = std::min(a.size(), b.size());
  size_t i = 0;
  for (; i + 8 <= n; i += 8) {
    const uint64_t differ = LoadLittle64(&a[i]) ^ LoadLittle64(&b[i]);
    if (differ != 0) return i + std::countr_zero(differ) / 8;
  }
  while (i < n && a[i] == b[i]) ++i;
  return i;
}

// A small sorted array of objects that have a key(), searched with few cache
// misses. Next to each pointer it stores the 8 bytes of the key that follow the
// array's common prefix, as a number with the same order. Only ties read the
// keys themselves.
//
//   keys  /pods/a1  /pods/a2  /pods/b      common: 6 bytes  "/pods/"
//   heads       a1        a2        b
//
// Holds pointers, owns nothing. A value. `kScattered`: the objects are unlikely
// to be in the CPU's cache.
template <typename T, size_t kCapacity, bool kScattered>
class KeySlots {
 public:
  KeySlots() { std::ranges::fill(heads_, kUnusedHead); }

  size_t size() const { return size_; }
  bool full() const { return size_ == kCapacity; }
  T* operator[](size_t i) const { return items_[i]; }

  // The first slot whose key is >= `key`; `*equal` says whether it is equal.
  size_t LowerBound(std::string_view key, bool* equal) const {
    *equal = false;
    if (size_ == 0) return 0;
    const int side = CompareCommon(key);
    if (side != 0) return side < 0 ? 0 : size_;
    const uint64_t head = HeadOfKey(key, common_);
    size_t low = CountHeadsBelow(heads_, head);
    size_t high = low;
    while (high < size_ && heads_[high] == head) ++high;
    for (size_t step = 0; low < high; ++step) {
      if (step % 3 == 0 && high - low > 1) WarmPivots(low, high);
      const size_t middle = (low + high) / 2;
      const int order = CompareKeys(items_[middle]->key(), key);
      *equal = order == 0;
      if (*equal) return middle;
      if (order < 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  // The number of slots with keys <= `key`.
  size_t UpperBound(std::string_view key) const {
    bool equal;
    const size_t slot = LowerBound(key, &equal);
    return slot + (equal ? 1 : 0);
  }

  // REQUIRES: !full(), and the keys stay sorted
  void Insert(size_t slot, T* item) {
    const bool fits = size_ > 0 && CompareCommon(item->key()) == 0;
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

  // REQUIRES: the keys are equal
  void Replace(size_t slot, T* item) { items_[slot] = item; }

  T* PopBack() {
    heads_[--size_] = kUnusedHead;
    return items_[size_];
  }

  // Moves the slots from `from` on to the empty `to`.
  void MoveTail(size_t from, KeySlots* to) {
    for (size_t i = 0; i < size_; ++i) PrefetchLines(items_[i], 2 * sizeof(T));
    std::copy(items_ + from, items_ + size_, to->items_);
    std::fill(heads_ + from, heads_ + size_, kUnusedHead);
    to->size_ = static_cast<uint32_t>(size_ - from);
    size_ = static_cast<uint32_t>(from);
    Rehead();
    to->Rehead();
  }

 private:
  // Prefetches the keys that the next three steps of a bisection may read.
  void WarmPivots(size_t low, size_t high, int steps = 3) const {
    if (!kScattered || steps == 0 || low >= high) return;
    const size_t middle = (low + high) / 2;
    PrefetchLines(items_[middle], sizeof(T) + common_ + kWarmKeyBytes);
    WarmPivots(low, middle, steps - 1);
    WarmPivots(middle + 1, high, steps - 1);
  }

  // Compares `key` with the common prefix: negative if it sorts before all
  // keys, positive if after them, 0 if it has the prefix.
  int CompareCommon(std::string_view key) const {
    const char* const common =
        common_ <= kInline ? inline_ : items_[0]->key().data();
    return CompareKeys(key.substr(0, common_), {common, common_});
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
  static constexpr size_t kInline = 72;
  static constexpr size_t kWarmKeyBytes = 64;  // after the common prefix
  static constexpr uint64_t kUnusedHead = UINT64_MAX;  // is below no other

  uint32_t size_ = 0;
  uint32_t common_ = 0;  // bytes that all keys begin with
  char inline_[kInline];
  uint64_t heads_[RoundUpTo8(kCapacity)];
  T* items_[kCapacity];
};

}  // namespace strata::engine
