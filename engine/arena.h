#pragma once

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "base/memory.h"
#include "base/mutex.h"

namespace strata::engine {

// Passes the blocks of one arena on to the next, because the first touch of new
// memory costs more than filling it. Holds only those of the arena that ended
// last, so a small one releases the rest. Thread-safe.
class SpareBlocks {
 public:
  // A block of `bytes` or a little more; without data if there is none.
  MemoryBlock Take(size_t bytes) {
    const MutexLock lock(&mutex_);
    const auto fit = std::ranges::find_if(blocks_, [bytes](const auto& block) {
      return block.bytes() >= bytes && block.bytes() <= bytes + bytes / 4;
    });
    if (fit == blocks_.end()) return {};
    std::swap(*fit, blocks_.back());
    MemoryBlock block = std::move(blocks_.back());
    blocks_.pop_back();
    return block;
  }

  void Replace(std::vector<MemoryBlock> blocks) {
    size_t kept = 0;
    std::erase_if(blocks, [&kept](const MemoryBlock& block) {
      return (kept += block.bytes()) > kMostBytes;
    });
    const MutexLock lock(&mutex_);
    blocks_.swap(blocks);
  }

 private:
  static constexpr size_t kMostBytes = 20 << 20;  // a full memtable

  Mutex mutex_;
  std::vector<MemoryBlock> blocks_ GUARDED_BY(mutex_);
};

// Allocates bytes that never move, and frees them all together when it is
// destroyed. Costs one allocation per block, and none per item. Used by one
// thread; any thread may read the bytes that it returned.
class Arena {
 public:
  Arena() = default;
  // For bytes that are kept for long. Beyond its first megabyte, such an arena
  // takes huge pages. `spares` may be null.
  explicit Arena(std::shared_ptr<SpareBlocks> spares)
      : spares_(std::move(spares)), lasts_(true) {}
  ~Arena() {
    if (spares_ != nullptr) spares_->Replace(std::move(full_));
  }
  Arena(Arena&&) = default;
  Arena& operator=(Arena&&) = default;

  char* Allocate(size_t bytes) {
    if (bytes > free_bytes_) [[unlikely]] {
      return AllocateBlock(bytes);
    }
    char* const data = free_;
    free_ += bytes;
    free_bytes_ -= bytes;
    return data;
  }

  std::string_view Copy(std::string_view bytes) {
    if (bytes.empty()) return {};
    char* const data = Allocate(bytes.size());
    std::memcpy(data, bytes.data(), bytes.size());
    return {data, bytes.size()};
  }

  // Frees all bytes, but keeps one block for reuse.
  void Clear() {
    full_.clear();
    free_ = open_.data();
    free_bytes_ = free_ == nullptr ? 0 : open_.bytes();
  }

 private:
  static constexpr size_t kFirstBlockBytes = 4 << 10;
  static constexpr size_t kBlockBytes = 256 << 10;

  // A request larger than a block gets its own, and the open block stays.
  [[gnu::noinline]] char* AllocateBlock(size_t bytes) {
    if (bytes >= next_bytes_) {
      if (lasts_) next_bytes_ = std::min(2 * next_bytes_, kBlockBytes);
      return full_.emplace_back(NewBlock(bytes)).data();
    }
    const bool huge = lasts_ && opened_bytes_ >= kHugePageBytes / 2;
    MemoryBlock block = NewBlock(huge ? kHugePageBytes : next_bytes_);
    if (open_.data() != nullptr) full_.push_back(std::move(open_));
    open_ = std::move(block);
    opened_bytes_ += open_.bytes();
    free_ = open_.data() + bytes;
    free_bytes_ = open_.bytes() - bytes;
    next_bytes_ = std::min(2 * next_bytes_, kBlockBytes);
    return open_.data();
  }

  // The sizes are rounded, so that a block fits the next value like its own.
  MemoryBlock NewBlock(size_t bytes) {
    if (spares_ != nullptr) {
      bytes = (bytes + kFirstBlockBytes - 1) & ~(kFirstBlockBytes - 1);
      if (MemoryBlock spare = spares_->Take(bytes); spare.data()) return spare;
    }
    return MemoryBlock(bytes);
  }

  std::shared_ptr<SpareBlocks> spares_;
  std::vector<MemoryBlock> full_;
  MemoryBlock open_;
  char* free_ = nullptr;  // in the open block
  size_t free_bytes_ = 0;
  size_t next_bytes_ = kFirstBlockBytes;
  size_t opened_bytes_ = 0;  // of all blocks that have been the open one
  bool lasts_ = false;
};

}  // namespace strata::engine
