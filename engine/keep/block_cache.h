#ifndef STRATA_ENGINE_KEEP_BLOCK_CACHE_H_
#define STRATA_ENGINE_KEEP_BLOCK_CACHE_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/mutex.h"
#include "base/status.h"
#include "engine/cache_budget.h"
#include "engine/index/time_block.h"

namespace strata::engine::keep {

template <typename Item>
class Block;  // engine/keep/blocks.h

// Saves repeated reads of history the decompression and the parsing. It finds a
// block by the bytes of its row, so nothing invalidates an entry. A block
// enters at its second read, and the oldest leaves first. A full cache admits
// few, or reads that exceed it would replace all of it without a hit.
// Thread-safe.
class BlockCache {
 public:
  // Call before Load, or nothing is cached. It takes up to a quarter of
  // `budget`, which must outlive it.
  void ShareBudget(CacheBudget* budget) { budget_ = budget; }

  // The result is shared because it may be evicted. Its key() and usage() may
  // be those of another row with this value.
  template <typename Item>
  StatusOr<std::shared_ptr<const Block<Item>>> Load(std::string_view key,
                                                    std::string_view value);
  // A row of the time table. Null at its first read, when TimeBlock::Find is
  // quicker.
  std::shared_ptr<const TimeBlock> FindTimes(Revision base,
                                             std::string_view value);
  uint64_t bytes() const;

 private:
  struct Entry {
    std::shared_ptr<const void> block;
    uint64_t bytes;
  };

  // If the result is null, sets `admits` to whether Add should follow.
  std::shared_ptr<const void> Find(uint64_t tag, bool* admits);
  void Add(uint64_t tag, Entry entry);
  bool TryTake(uint64_t bytes) REQUIRES(mutex_);

  CacheBudget* budget_ = nullptr;

  mutable Mutex mutex_;
  std::optional<CacheBudget::Share> share_ GUARDED_BY(mutex_);
  uint64_t bytes_ GUARDED_BY(mutex_) = 0;
  int to_refuse_ GUARDED_BY(mutex_) = 0;
  std::vector<uint16_t> seen_ GUARDED_BY(mutex_);  // bits of recent tags
  std::unordered_map<uint64_t, Entry> entries_ GUARDED_BY(mutex_);
  std::deque<uint64_t> order_ GUARDED_BY(mutex_);
};

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_BLOCK_CACHE_H_
