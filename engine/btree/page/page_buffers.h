#ifndef STRATA_ENGINE_BTREE_PAGE_PAGE_BUFFERS_H_
#define STRATA_ENGINE_BTREE_PAGE_PAGE_BUFFERS_H_

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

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
    if (at_ == blocks_.size() || blocks_[at_].bytes - used_ < bytes) {
      NextBlock(bytes);
    }
    char* const data = blocks_[at_].data.get() + used_;
    used_ += bytes;
    return data;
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
    std::erase_if(blocks_,
                  [](const Block& b) { return b.bytes > kBlockBytes; });
    const size_t kept = std::clamp(at_ + 1, kLeastKeptBlocks, kMostKeptBlocks);
    if (blocks_.size() > kept) blocks_.resize(kept);
    at_ = 0;
    used_ = 0;
  }

 private:
  struct Block {
    std::unique_ptr<char[]> data;
    size_t bytes;
  };
  static constexpr size_t kBlockBytes = 1 << 20;
  static constexpr size_t kLeastKeptBlocks = 4;
  static constexpr size_t kMostKeptBlocks = 32;
  static constexpr size_t kKeptItems = 16 << 10;
  static constexpr size_t kKeptLists = 8;

  void NextBlock(size_t bytes) {
    if (at_ < blocks_.size()) ++at_;
    used_ = 0;
    if (at_ < blocks_.size() && blocks_[at_].bytes >= bytes) return;
    const size_t size = std::max(bytes, kBlockBytes);
    blocks_.insert(blocks_.begin() + static_cast<ptrdiff_t>(at_),
                   {std::make_unique_for_overwrite<char[]>(size), size});
  }

  std::vector<std::vector<Item>> items_;
  std::vector<Block> blocks_;
  size_t at_ = 0;    // the block that is being filled
  size_t used_ = 0;  // bytes used in that block
};

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_PAGE_PAGE_BUFFERS_H_
