#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "base/memory.h"
#include "base/mutex.h"
#include "base/rw_lock.h"
#include "base/thread_annotations.h"
#include "engine/history/cache_budget.h"
#include "engine/read/row_place.h"

namespace strata::engine {

// Saves reads of a compressed store the search and the decompression. It
// appends plain rows to a queue of segments, and reuses the oldest segment when
// it is full. A hash table maps a row's checksum to its place there.
//
// A row never changes, so nothing invalidates an entry. But two rows may have
// one checksum, so RowReader verifies what it finds.
//
// Memory is taken as rows are added. It stays within the limit, and within what
// all of the store's rows would need, so that overwritten rows do not fill it.
//
// Thread-safe. A thread that finds another one adding adds nothing. A row's
// bytes are written before its entry, and its segment is reused only while no
// thread is in Read.
class RowCache {
 public:
  // `count_rows` estimates the rows of the store. Add calls it.
  explicit RowCache(std::function<uint64_t()> count_rows)
      : count_rows_(std::move(count_rows)) {}

  // Call before any other method. Without it, nothing is cached.
  void set_limit(uint64_t bytes) { limit_ = bytes; }
  // Likewise, for a limit that other caches share. It must outlive this one.
  void ShareBudget(CacheBudget* budget) {
    if (limit_ == 0) segments_min_ = 64;  // any number of stores may share it
    limit_ = budget->limit();
    share_.emplace(budget);
  }

  // Sets the places of the rows that it has, and returns whether it has all.
  bool Find(std::span<WantedRow> rows) const;
  // Calls `read`, unless the copy at one of these places has been evicted.
  void Read(std::span<const WantedRow> rows,
            const std::function<void()>& read) const;
  // Filling new memory costs nearly as much as decompressing. So a row that may
  // never be read again first gets only an entry without a place.
  enum class Admit { kAtOnce, kSecondTime };
  void Add(uint32_t checksum, std::string_view row, Admit admit);
  uint64_t bytes() const;

 private:
  struct Bucket;
  // A hash table whose buckets come in groups: a row is in the bucket that its
  // checksum selects or, if that was full, in another one of the group.
  struct Table {
    static Table WithBuckets(uint64_t count);
    Bucket* BucketOf(uint32_t checksum) const;
    uint64_t Find(uint32_t checksum) const;  // a packed place, or 0
    // Returns whether the checksum is new. `turn` chooses the entry to evict.
    bool Put(uint32_t checksum, uint64_t packed, uint64_t turn) const;

    LargeBuffer memory;
    Bucket* buckets = nullptr;
    uint64_t count = 0;
  };
  static constexpr uint64_t kMinLimit = 64 << 10;

  uint64_t segment_bytes() const;
  const char* SegmentOf(uint64_t offset) const REQUIRES_SHARED(lock_);
  void GrowTable() REQUIRES(adding_);
  bool BeginSegment() REQUIRES(adding_);
  bool TryTake(uint64_t bytes) REQUIRES(adding_) {
    return !share_ || share_->TryTake(bytes);
  }
  void Return(uint64_t bytes) REQUIRES(adding_) {
    if (share_) share_->Return(bytes);
  }

  const std::function<uint64_t()> count_rows_;
  uint64_t limit_ = 0;
  uint64_t segments_min_ = 8;                // that would fit into it
  std::optional<CacheBudget::Share> share_;  // used under adding_

  Mutex adding_;
  uint64_t added_ GUARDED_BY(adding_) = 0;  // distinct checksums
  uint64_t next_growth_ GUARDED_BY(adding_) = 0;
  uint64_t copies_ GUARDED_BY(adding_) = 0;  // ever made
  uint64_t copied_bytes_ GUARDED_BY(adding_) = 0;
  char* free_ GUARDED_BY(adding_) = nullptr;  // in the last segment
  uint64_t free_offset_ GUARDED_BY(adding_) = 0;
  uint64_t free_bytes_ GUARDED_BY(adding_) = 0;

  // Held alone only to replace the table or a segment, by the adding thread.
  mutable RwLock lock_;
  Table table_ GUARDED_BY(lock_);
  // The copies, oldest first. A segment may be reused or freed, so outside
  // Read the address of a copy may only be prefetched.
  std::deque<LargeBuffer> segments_ GUARDED_BY(lock_);
  uint64_t first_segment_ GUARDED_BY(lock_) = 0;
};

}  // namespace strata::engine
