#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "base/rw_lock.h"
#include "base/status.h"
#include "engine/history/cache_budget.h"
#include "engine/index/time_block.h"

namespace strata::engine::keep {

template <typename Item>
class Block;  // engine/history/blocks.h
struct Version;

// Caches decompressed and parsed blocks for repeated reads of history. An entry
// is found by the bytes of its row, so no write needs to invalidate one.
//
// A block is admitted at its second read, and the oldest block is evicted
// first. A full cache admits only few blocks. Otherwise a read of more blocks
// than fit would replace the whole cache without a single hit.
//
// Thread-safe. Only the admission of a block makes other threads wait.
class BlockCache {
 public:
  // Call this before Load, or nothing is cached. The cache takes up to a
  // quarter of `budget`, which must outlive it.
  void ShareBudget(CacheBudget* budget) { budget_ = budget; }

  // The result is shared, because the cache may evict the block while it is in
  // use. Its key() and usage() may be those of another row with the same value.
  template <typename Item>
  StatusOr<std::shared_ptr<const Block<Item>>> Load(std::string_view key,
                                                    std::string_view value);
  // Like Load, for a range that needs only the versions that were current at
  // `at`. Only those are cached, which may be a thirtieth of the block. The
  // whole block is admitted if ranges at several revisions read it while the
  // cache is less than half full.
  StatusOr<std::shared_ptr<const Block<Version>>> LoadAt(std::string_view key,
                                                         std::string_view value,
                                                         Revision at);
  // Returns the parsed form of a row of the time table. Returns null at the
  // row's first read, for which TimeBlock::Find is quicker than parsing.
  std::shared_ptr<const TimeBlock> FindTimes(Revision base,
                                             std::string_view value);
  uint64_t bytes() const;
  uint64_t limit() const;

  // The next three methods are for KnownRows, the cache of row positions in
  // row_cursor.h. NoteRow records that a reader has reached a row, and returns
  // whether the same row was reached recently before.
  bool NoteRow(std::string_view key);
  // Counts the caller's memory in bytes(), and may evict blocks to make space.
  // REQUIRES: bytes <= limit()
  bool Reserve(uint64_t bytes);
  void Release(uint64_t bytes);

 private:
  struct Entry {
    std::shared_ptr<const void> block;
    uint64_t bytes;
  };
  // A slot of `seen_` remembers four recent cache misses, by 16 bits of each
  // entry's tag (its hash). With one miss in a slot, two blocks that are read
  // in turn would overwrite each other there, and neither would ever be
  // admitted.
  using Seen = std::atomic<uint64_t>;

  // Returns the cached block. On a miss it returns null, and sets `admits` to
  // whether the caller should Add the block.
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
  // After an eviction, the cache refuses some blocks that it would otherwise
  // admit. This counts the refusals that remain.
  std::atomic<int> to_refuse_ = 0;
  std::unique_ptr<Seen[]> seen_ GUARDED_BY(lock_);
  std::unordered_map<uint64_t, Entry> entries_ GUARDED_BY(lock_);
  std::deque<uint64_t> order_ GUARDED_BY(lock_);
};

}  // namespace strata::engine::keep
