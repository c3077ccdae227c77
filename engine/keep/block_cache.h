#ifndef STRATA_ENGINE_KEEP_BLOCK_CACHE_H_
#define STRATA_ENGINE_KEEP_BLOCK_CACHE_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "base/rw_lock.h"
#include "base/status.h"
#include "engine/cache_budget.h"
#include "engine/index/time_block.h"

namespace strata::engine::keep {

template <typename Item>
class Block;  // engine/keep/blocks.h
struct Version;

// Saves repeated reads of history the decompression and the parsing. It finds a
// block by the bytes of its row, so nothing invalidates an entry. A block
// enters at its second read, and the oldest leaves first. A full cache admits
// few, or reads that exceed it would replace all of it without a hit.
// Thread-safe; only the admission of a block makes other threads wait.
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
  // For a range, which needs only the versions that were current at `at`. It
  // caches only those, which may be a thirtieth. The whole block enters if
  // ranges of several revisions read it while the cache is less than half full.
  StatusOr<std::shared_ptr<const Block<Version>>> LoadAt(std::string_view key,
                                                         std::string_view value,
                                                         Revision at);
  // A row of the time table. Null at its first read, when TimeBlock::Find is
  // quicker.
  std::shared_ptr<const TimeBlock> FindTimes(Revision base,
                                             std::string_view value);
  uint64_t bytes() const;
  uint64_t limit() const;

  // For KnownRows. Returns whether this row was reached recently too.
  bool NoteRow(std::string_view key);
  // Counts its memory in bytes(), and may evict blocks for it.
  // REQUIRES: bytes <= limit()
  bool Reserve(uint64_t bytes);
  void Release(uint64_t bytes);

 private:
  struct Entry {
    std::shared_ptr<const void> block;
    uint64_t bytes;
  };
  // 16 bits of each of four recent tags. With one place, two blocks that are
  // read in turn would keep each other out.
  using Seen = std::atomic<uint64_t>;

  // If the result is null, sets `admits` to whether Add should follow.
  std::shared_ptr<const void> Find(uint64_t tag, bool* admits);
  bool NoteMiss(uint64_t tag) REQUIRES_SHARED(lock_);
  void Add(uint64_t tag, Entry entry);
  bool TryTake(uint64_t bytes) REQUIRES(lock_);
  bool TakeOrEvict(uint64_t bytes) REQUIRES(lock_);
  void Return(uint64_t bytes) REQUIRES(lock_);

  CacheBudget* budget_ = nullptr;

  mutable RwLock lock_;
  std::optional<CacheBudget::Share> share_ GUARDED_BY(lock_);
  uint64_t bytes_ GUARDED_BY(lock_) = 0;
  std::atomic<int> to_refuse_ = 0;
  std::unique_ptr<Seen[]> seen_ GUARDED_BY(lock_);
  std::unordered_map<uint64_t, Entry> entries_ GUARDED_BY(lock_);
  std::deque<uint64_t> order_ GUARDED_BY(lock_);
};

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_BLOCK_CACHE_H_
