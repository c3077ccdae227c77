#ifndef STRATA_ENGINE_KEYSPACE_ROW_CACHE_H_
#define STRATA_ENGINE_KEYSPACE_ROW_CACHE_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "base/crc32c.h"
#include "base/memory.h"
#include "base/mutex.h"
#include "base/thread_annotations.h"
#include "engine/index/key_filter.h"
#include "engine/index/key_record.h"
#include "engine/keyspace/cache_budget.h"
#include "engine/keyspace/rw_lock.h"

namespace strata::engine {

// Says that a row was its key's newest at some revision, which stays true. A
// get then needs only the index layers with later changes, and often none.
//
// It is one word, so that readers exchange it without a lock: the low half of
// that revision, and a checksum of the row and the whole revision. A reader
// computes it again from its copy of the row. That also rejects the stamp of
// another row, and a wrong guess of the high half.
struct RowStamp {
  // The key has a hash of its own: keys with one tag have the same CRC, and so
  // have their rows if one transaction gave them the same value.
  static RowStamp Of(std::string_view key, uint32_t checksum, Revision modified,
                     Revision at) {
    const auto number = static_cast<uint64_t>(at.value());
    const uint64_t mixed =
        HashedKey::Mix(HashedKey::Mix(number ^ HashedKey(key).hash) ^
                       static_cast<uint64_t>(modified.value()));
    return {number << 32 | (checksum ^ static_cast<uint32_t>(mixed))};
  }
  bool known() const { return bits != 0; }
  // The latest revision up to `current` that this may be of.
  Revision revision(Revision current) const {
    return current -
           int64_t{static_cast<uint32_t>(
               static_cast<uint64_t>(current.value()) - (bits >> 32))};
  }
  friend bool operator==(RowStamp, RowStamp) = default;

  uint64_t bits = 0;
};

// Where a row of the key table was last seen.
struct RowPlace {
  // Larger rows and offsets have no place: beside such a copy, a search is
  // cheap.
  static constexpr uint64_t kSizeEnd = uint64_t{1} << 17;
  static constexpr uint64_t kOffsetEnd = uint64_t{1} << 40;
  static constexpr uint32_t kMarkEnd = 1 << 6;

  // Tells most changes apart, before any byte is copied.
  static uint32_t MarkOf(ChangeId id) {
    return HashedKey::Mix(static_cast<uint64_t>(id.main.value()) ^
                          uint64_t{id.sub} << 32) %
           kMarkEnd;
  }
  bool known() const { return size > 0; }

  uint64_t offset = 0;         // in the database file, or among the copies
  const char* copy = nullptr;  // null: the row is in the file
  uint32_t size = 0;
  uint32_t mark = 0;
};

// A row to be read, and its name in the cache.
struct WantedRow {
  // A key's newest row is named after the key alone. So a get finds it without
  // the index, and an overwrite leaves no entry behind.
  static uint32_t TagOf(std::string_view key) {
    return static_cast<uint32_t>(HashedKey::Mix(crc32c::Value(key)) >> 16);
  }
  // `record` is its key's last change up to `read_at`, which is complete.
  // Borrows `key_copy`.
  WantedRow(std::string_view key_copy, const KeyRecord& record,
            Revision read_at)
      : key(key_copy),
        at(read_at),
        modified(record.newest.id.main),
        sub(record.newest.id.sub),
        checksum(record.newest.checksum),
        position(record.position),
        // That detail is all the index has of an older change.
        overwritten(record.detail == RowDetail::kState) {}

  ChangeId id() const { return {modified, sub}; }
  // Enough of it for ReadState.
  KeyState state() const { return {.id = id(), .checksum = checksum}; }
  uint32_t tag() const { return TagOf(key) ^ (overwritten ? checksum : 0); }
  RowStamp stamp() const { return RowStamp::Of(key, checksum, modified, at); }

  std::string_view key;
  Revision at;
  Revision modified;
  uint32_t sub;
  uint32_t checksum;
  uint32_t position;
  bool overwritten;
};

// Saves reads the search of the key table, and the decompression. It maps tags
// to the places of their rows in the file, or to plain copies. It also lists
// the places that walks have used by KeyRecord::position, so the next walk
// reads them in order, without a hash or a cache miss for each.
//
// A place is only a hint, so nothing ever invalidates one: a commit may have
// moved the row, or be overwriting its page, and two keys may share a tag or a
// position. The reader copies the bytes, and uses them only if they have the
// key, and the checksum that the index recorded, or match the entry's stamp
// (row_reader.h).
//
// Memory is taken as rows are added. It stays within the limit, and within what
// all of the store's rows would need, so that overwritten rows do not fill it.
//
// Thread-safe. A thread that finds another one adding adds nothing.
class RowCache {
 public:
  struct Entry {
    uint32_t tag;
    RowPlace place;
    bool replaces = true;  // an entry with the same tag
    RowStamp stamp = {};
    uint32_t position = kNoPosition;
  };

  // `count_rows` estimates the rows of the store. The methods that add call it.
  explicit RowCache(std::function<uint64_t()> count_rows)
      : count_rows_(std::move(count_rows)) {}

  // Call before any other method. Without it, nothing is cached.
  void set_limit(uint64_t bytes) { limit_ = bytes; }
  // Likewise, for a limit that other caches share. It must outlive this one.
  void ShareBudget(CacheBudget* budget) {
    limit_ = budget->limit();
    share_.emplace(budget);
  }

  bool empty() const { return empty_.load(std::memory_order_relaxed); }
  // Returns the place of any row with this tag, and optionally its stamp.
  RowPlace Find(uint32_t tag, RowStamp* stamp = nullptr) const;
  // Leaves out the places that have another change's mark. Stamps the others,
  // if they have no stamp.
  // REQUIRES: places.size() == rows.size() <= kFindRows
  static constexpr size_t kFindRows = 256;
  void Find(std::span<const WantedRow> rows, std::span<RowPlace> places) const;
  // Calls `read`, unless one of these copies has been evicted.
  void ReadCopies(std::span<const RowPlace> places,
                  const std::function<void()>& read) const;

  // Replaces the stamp of this tag's entry, if there is one.
  void Restamp(uint32_t tag, RowStamp stamp);
  void AddPlaces(std::span<const Entry> entries);
  void AddCopy(const WantedRow& wanted, std::string_view row);
  // Whether more rows fit without evicting others.
  bool has_room() const {
    return limit_ >= kMinLimit && !crowded_.load(std::memory_order_relaxed);
  }
  uint64_t bytes() const;

 private:
  struct Bucket;
  struct Slot;
  // A hash table whose buckets come in groups: a row is in the bucket that its
  // tag selects or, if that was full, in another one of the group.
  struct Table {
    static Table WithBuckets(uint64_t count);
    Bucket* BucketOf(uint32_t tag) const;
    Slot* Find(uint32_t tag) const;  // null if it is missing
    // Returns whether the tag is new. `turn` chooses the entry to evict.
    bool Put(uint32_t tag, uint64_t packed, RowStamp stamp, bool replaces,
             uint64_t turn) const;
    void List(uint32_t position, uint64_t packed) const;

    LargeBuffer memory;
    Bucket* buckets = nullptr;
    uint64_t count = 0;
    std::span<std::atomic<uint64_t>> listed = {};  // by position
  };
  static constexpr uint64_t kMinLimit = 64 << 10;

  uint64_t segment_bytes() const;
  const char* SegmentOf(uint64_t offset) const REQUIRES_SHARED(lock_);
  RowPlace Unpack(uint64_t packed) const REQUIRES_SHARED(lock_);
  RowPlace FindAndList(const WantedRow& row, uint32_t tag) const
      REQUIRES_SHARED(lock_);
  void Add(std::span<const Entry> entries) REQUIRES(adding_);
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
  std::optional<CacheBudget::Share> share_;  // used under adding_
  std::atomic<bool> empty_ = true;
  std::atomic<bool> crowded_ = false;

  Mutex adding_;
  uint64_t added_ GUARDED_BY(adding_) = 0;  // distinct tags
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
  // ReadCopies the address of a copy may only be prefetched.
  std::deque<LargeBuffer> segments_ GUARDED_BY(lock_);
  uint64_t first_segment_ GUARDED_BY(lock_) = 0;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEYSPACE_ROW_CACHE_H_
