#pragma once

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/check.h"
#include "base/memory.h"

namespace strata::engine {

// An array that only grows and whose elements never move, in blocks of doubling
// size. One thread appends; any thread reads what was appended before it saw
// size(), without a lock.
template <typename T>
class AppendArray {
 public:
  AppendArray() = default;
  ~AppendArray() {
    for (auto& block : blocks_) delete[] block.load(std::memory_order_relaxed);
  }
  AppendArray(const AppendArray&) = delete;
  AppendArray& operator=(const AppendArray&) = delete;

  size_t size() const { return size_.load(std::memory_order_acquire); }

  // REQUIRES: i < size()
  const T& operator[](size_t i) const {
    const auto [block, offset] = Locate(i);
    return blocks_[block].load(std::memory_order_relaxed)[offset];
  }

  void Append(const T& item) {
    const size_t size = size_.load(std::memory_order_relaxed);
    if (next_ == block_end_) AddBlock(Locate(size).block);
    *next_++ = item;
    PrefetchLines(next_, kAheadBytes);
    size_.store(size + 1, std::memory_order_release);
  }

 private:
  static constexpr size_t kAheadBytes = 128;
  static constexpr size_t kFirst = 256;
  static constexpr size_t kBlocks = 32;

  struct Place {
    size_t block;
    size_t offset;
  };
  // Block b begins at kFirst * (2^b - 1).
  static Place Locate(size_t i) {
    const size_t shifted = i + kFirst;
    const size_t block = static_cast<size_t>(std::bit_width(shifted)) -
                         static_cast<size_t>(std::bit_width(kFirst));
    return {block, shifted - (kFirst << block)};
  }

  [[gnu::cold]] void AddBlock(size_t block) {
    CHECK_LT(block, kBlocks);
    next_ = new T[kFirst << block];
    block_end_ = next_ + (kFirst << block);
    blocks_[block].store(next_, std::memory_order_relaxed);
  }

  // Used only by the appending thread.
  T* next_ = nullptr;
  T* block_end_ = nullptr;

  std::atomic<size_t> size_{0};
  std::array<std::atomic<T*>, kBlocks> blocks_{};
};

}  // namespace strata::engine
