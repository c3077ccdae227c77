#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/host/memory_reserve.h"
#include "base/memory.h"
#include "engine/btree/page/page.h"

namespace strata::engine::btree {

// Memory for the pages that a transaction builds, and for the items of its
// nodes. Pages are contiguous, so that neighbours in the file can be written
// without a copy. The memory is kept from one commit to the next: allocating it
// from the system each time costs more than filling it. Used by one thread, by
// one transaction at a time.
class PageBuffers {
 public:
  // Valid until Reset(). The contents are unspecified.
  char* Take(size_t bytes) {
    if (at_ == blocks_.size() || blocks_[at_].bytes() - used_ < bytes) {
      NextBlock(bytes);
    }
    char* const data = blocks_[at_].data() + used_;
    used_ += bytes;
    ++takes_;
    all_used_ += bytes;
    ++all_takes_;
    return data;
  }

  // Whether the pages should be written, so that their memory can be used
  // again. Small pages are then still in the processor's cache.
  bool full() const {
    const bool large = all_used_ > all_takes_ * kLargeLeafBytes;
    return all_used_ >= (large ? kLargeBlockBytes : kBlockBytes / 4 * 3);
  }

  // Returns an empty list, usually with the capacity of a recycled one.
  std::vector<Item> TakeItems() {
    if (items_.empty()) return {};
    std::vector<Item> items = std::move(items_.back());
    items_.pop_back();
    return items;
  }
  // Recycles a list, last in, first out. A long list is not kept.
  void GiveItems(std::vector<Item> items) {
    if (items.capacity() > kKeptItems || items_.size() == kKeptLists) return;
    items.clear();
    items_.push_back(std::move(items));
  }

  // Call when the pages from Take() are no longer in use. Large commits come in
  // series, so their memory is kept until a smaller one.
  void Reset() {
    size_t kept = 0;
    for (size_t bytes = 0; kept < blocks_.size(); ++kept) {
      bytes += blocks_[kept].bytes();
      if (bytes > (kept <= at_ ? kMostKeptBytes : kLeastKeptBytes) ||
          blocks_[kept].bytes() > (kept == 0 ? kBlockBytes : kLargeBlockBytes))
        break;
    }
    blocks_.resize(kept);
    at_ = used_ = takes_ = all_used_ = all_takes_ = 0;
  }

 private:
  static constexpr size_t kBlockBytes = 1 << 20;
  // Large blocks allow writes that the kernel caches in huge pages. Those save
  // readers of large rows many page faults, but slow the writers of small ones.
  static constexpr size_t kLargeBlockBytes = 4 << 20;
  static constexpr size_t kLargeLeafBytes = 6 << 10;
  static constexpr size_t kLeastKeptBytes = 4 << 20;
  static constexpr size_t kMostKeptBytes = kBlockBytes + 2 * kLargeBlockBytes;
  static constexpr size_t kKeptItems = 16 << 10;
  static constexpr size_t kKeptLists = 8;

  void NextBlock(size_t bytes) {
    if (at_ < blocks_.size()) ++at_;
    const bool large =
        used_ > takes_ * kLargeLeafBytes && HasMemoryFor(kLargeBlockBytes);
    used_ = takes_ = 0;
    const size_t size = std::max(bytes, large ? kLargeBlockBytes : kBlockBytes);
    if (at_ < blocks_.size() && blocks_[at_].bytes() >= size) return;
    blocks_.insert(blocks_.begin() + static_cast<ptrdiff_t>(at_),
                   MemoryBlock(size));
  }

  std::vector<std::vector<Item>> items_;
  std::vector<MemoryBlock> blocks_;
  size_t at_ = 0;     // the block that is being filled
  size_t used_ = 0;   // bytes used in that block
  size_t takes_ = 0;  // that have used them
  // The same for all blocks.
  size_t all_used_ = 0;
  size_t all_takes_ = 0;
};

}  // namespace strata::engine::btree
