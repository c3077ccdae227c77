#include "engine/keyspace/row_cache.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <memory>
#include <mutex>

#include "base/check.h"

namespace strata::engine {
namespace {

constexpr size_t kWays = 3;
constexpr size_t kGroupBuckets = 4;
// A third more than RowsThatFit, for the unused slots of the index's leaves.
constexpr size_t kListedPerBucket = 2;
constexpr size_t kBytesPerBucket = 64 + kListedPerBucket * sizeof(uint64_t);
constexpr uint64_t kFirstBuckets = 128;
// The size of a huge page, which saves the reads most of their TLB misses.
constexpr uint64_t kMaxSegmentBytes = 2 << 20;
// Offsets of copies wrap around.
constexpr uint64_t kSegmentNumbers = RowPlace::kOffsetEnd / kMaxSegmentBytes;
constexpr uint64_t kOffsetUnit = RowPlace::kSizeEnd;
constexpr uint64_t kMarkUnit = kOffsetUnit * RowPlace::kOffsetEnd;
constexpr uint64_t kCopyBit = kMarkUnit * RowPlace::kMarkEnd;

uint64_t Pack(const RowPlace& place) {
  return (place.copy != nullptr ? kCopyBit : 0) | place.mark * kMarkUnit |
         place.offset * kOffsetUnit | place.size;
}

// At this load, one row in 400 finds all buckets of its group full.
uint64_t RowsThatFit(uint64_t buckets) { return buckets * kWays / 2; }

// Lets a std::unique_lock try to take a Mutex.
struct TriedMutex {
  bool try_lock() const NO_THREAD_SAFETY_ANALYSIS { return mutex->TryLock(); }
  void unlock() const NO_THREAD_SAFETY_ANALYSIS { mutex->Unlock(); }

  Mutex* mutex;
};

}  // namespace

struct RowCache::Slot {
  std::atomic<uint64_t> place = 0;
  std::atomic<uint64_t> stamp = 0;
};

// One cache line. A reader may see the tag of one entry with the place of
// another, which is just a wrong hint.
struct alignas(64) RowCache::Bucket {
  std::array<Slot, kWays> slots = {};  // filled in order
  std::array<std::atomic<uint32_t>, kWays> tags = {};
};

RowCache::Table RowCache::Table::WithBuckets(uint64_t count) {
  // The CPU fetches aligned pairs of lines. A large buffer is aligned.
  constexpr size_t kPairBytes = 2 * sizeof(Bucket);
  static_assert(sizeof(Bucket) == 64);
  const size_t bytes = count * kBytesPerBucket;
  size_t space = bytes < kMaxSegmentBytes ? bytes + kPairBytes : bytes;
  Table table = {.memory = NewLargeBuffer(space)};
  void* start = table.memory.get();
  if (start == nullptr || !std::align(kPairBytes, bytes, start, space)) {
    return {};
  }
  table.buckets = static_cast<Bucket*>(start);
  table.count = count;
  std::uninitialized_default_construct_n(table.buckets, count);
  table.listed = {
      reinterpret_cast<std::atomic<uint64_t>*>(table.buckets + count),
      count * kListedPerBucket};
  std::uninitialized_value_construct(table.listed.begin(), table.listed.end());
  return table;
}

inline void RowCache::Table::List(uint32_t position, uint64_t packed) const {
  if (position >= listed.size()) return;
  listed[position].store(packed, std::memory_order_release);
}

inline RowCache::Bucket* RowCache::Table::BucketOf(uint32_t tag) const {
  return &buckets[tag * count >> 32];
}

inline RowCache::Slot* RowCache::Table::Find(uint32_t tag) const {
  if (count == 0) return nullptr;
  const size_t home = BucketOf(tag) - buckets;
  for (size_t step = 0; step < kGroupBuckets; ++step) {
    Bucket& bucket = buckets[home ^ step];
    // Without branches, which would be mispredicted for nearly every row.
    unsigned found = 0;
#pragma GCC unroll 3
    for (size_t way = 0; way < kWays; ++way) {
      found |= unsigned{bucket.tags[way].load(std::memory_order_relaxed) == tag}
               << way;
    }
    if (found != 0) return &bucket.slots[std::countr_zero(found)];
    if (bucket.slots.back().place.load(std::memory_order_relaxed) == 0) break;
  }
  return nullptr;
}

bool RowCache::Table::Put(uint32_t tag, uint64_t packed, RowStamp stamp,
                          bool replaces, uint64_t turn) const {
  const auto store = [&](Bucket* bucket, size_t way) {
    bucket->tags[way].store(tag, std::memory_order_relaxed);
    bucket->slots[way].stamp.store(stamp.bits, std::memory_order_relaxed);
    bucket->slots[way].place.store(packed, std::memory_order_release);
  };
  const size_t home = BucketOf(tag) - buckets;
  for (size_t step = 0; step < kGroupBuckets; ++step) {
    Bucket& bucket = buckets[home ^ step];
    for (size_t way = 0; way < kWays; ++way) {
      const bool free =
          bucket.slots[way].place.load(std::memory_order_relaxed) == 0;
      if (free || bucket.tags[way].load(std::memory_order_relaxed) == tag) {
        if (free || replaces) store(&bucket, way);
        return free;
      }
    }
  }
  store(&buckets[home], turn % kWays);
  return true;
}

inline const char* RowCache::SegmentOf(uint64_t offset) const {
  const uint64_t index =
      (offset / kMaxSegmentBytes - first_segment_) % kSegmentNumbers;
  return index < segments_.size() ? segments_[index].get() : nullptr;
}

[[gnu::always_inline]] inline RowPlace RowCache::Unpack(uint64_t packed) const {
  RowPlace place = {
      .offset = packed / kOffsetUnit % RowPlace::kOffsetEnd,
      .size = static_cast<uint32_t>(packed % RowPlace::kSizeEnd),
      .mark = static_cast<uint32_t>(packed / kMarkUnit % RowPlace::kMarkEnd)};
  if ((packed & kCopyBit) == 0) return place;
  const char* const segment = SegmentOf(place.offset);
  if (segment == nullptr) return {};
  place.copy = segment + place.offset % kMaxSegmentBytes;
  return place;
}

RowPlace RowCache::Find(uint32_t tag, RowStamp* stamp) const {
  const ReaderLock lock(&lock_);
  const Slot* const slot = table_.Find(tag);
  if (slot == nullptr) return {};
  if (stamp != nullptr) {
    stamp->bits = slot->stamp.load(std::memory_order_relaxed);
  }
  return Unpack(slot->place.load(std::memory_order_acquire));
}

void RowCache::Restamp(uint32_t tag, RowStamp stamp) {
  const ReaderLock lock(&lock_);
  if (Slot* const slot = table_.Find(tag)) {
    slot->stamp.store(stamp.bits, std::memory_order_relaxed);
  }
}

inline RowPlace RowCache::FindAndList(const WantedRow& row,
                                      uint32_t tag) const {
  Slot* const slot = table_.Find(tag);
  if (slot == nullptr) return {};
  const uint64_t packed = slot->place.load(std::memory_order_acquire);
  const RowPlace place = Unpack(packed);
  if (!place.known() || place.mark != RowPlace::MarkOf(row.id())) return {};
  if (slot->stamp.load(std::memory_order_relaxed) == 0) {
    slot->stamp.store(row.stamp().bits, std::memory_order_relaxed);
  }
  table_.List(row.position, packed);
  return place;
}

void RowCache::Find(std::span<const WantedRow> rows,
                    std::span<RowPlace> places) const {
  constexpr size_t kAheadRows = 16;
  CHECK_LE(rows.size(), kFindRows);
  const ReaderLock lock(&lock_);
  struct Unlisted {
    uint32_t row;
    uint32_t tag;
  };
  std::array<Unlisted, kFindRows> unlisted;
  size_t count = 0;
  const auto listed = table_.listed;
  for (uint32_t i = 0; i < rows.size(); ++i) {
    const WantedRow& row = rows[i];
    places[i] =
        Unpack(row.position < listed.size()
                   ? listed[row.position].load(std::memory_order_acquire)
                   : 0);
    if (places[i].known() && places[i].mark == RowPlace::MarkOf(row.id()))
      continue;
    if (table_.count > 0) unlisted[count++] = {i, row.tag()};
  }
  for (size_t i = 0, ahead = 0; i < count; ++i) {
    for (; ahead < std::min(i + kAheadRows, count); ++ahead) {
      PrefetchLines(table_.BucketOf(unlisted[ahead].tag), 1);
    }
    const auto [row, tag] = unlisted[i];
    places[row] = FindAndList(rows[row], tag);
  }
}

void RowCache::ReadCopies(std::span<const RowPlace> places,
                          const std::function<void()>& read) const {
  const ReaderLock lock(&lock_);
  for (const RowPlace& place : places) {
    if (SegmentOf(place.offset) == nullptr) return;
  }
  read();
}

// The analysis does not follow a std::unique_lock.
void RowCache::AddPlaces(std::span<const Entry> entries)
    NO_THREAD_SAFETY_ANALYSIS {
  if (limit_ < kMinLimit) return;
  TriedMutex adding{&adding_};
  if (const std::unique_lock lock(adding, std::try_to_lock); lock) Add(entries);
}

void RowCache::AddCopy(const WantedRow& wanted,
                       std::string_view row) NO_THREAD_SAFETY_ANALYSIS {
  if (limit_ < kMinLimit ||
      row.size() >= std::min(RowPlace::kSizeEnd, segment_bytes() / 4))
    return;
  TriedMutex adding{&adding_};
  const std::unique_lock lock(adding, std::try_to_lock);
  if (!lock || (row.size() > free_bytes_ && !BeginSegment())) return;
  const Entry entry = {wanted.tag(),
                       {.offset = free_offset_,
                        .copy = free_,
                        .size = static_cast<uint32_t>(row.size()),
                        .mark = RowPlace::MarkOf(wanted.id())},
                       /*replaces=*/true,
                       wanted.stamp(),
                       wanted.position};
  free_ += row.copy(free_, row.size());
  free_offset_ += row.size();
  free_bytes_ -= row.size();
  ++copies_;
  copied_bytes_ += row.size();
  Add({&entry, 1});
}

void RowCache::Add(std::span<const Entry> entries) {
  if (added_ >= next_growth_) GrowTable();
  const ReaderLock lock(&lock_);
  if (table_.count == 0) return;
  for (const Entry& entry : entries) {
    PrefetchLines(table_.BucketOf(entry.tag), 1);
  }
  for (const Entry& entry : entries) {
    table_.List(entry.position, Pack(entry.place));
    added_ += table_.Put(entry.tag, Pack(entry.place), entry.stamp,
                         entry.replaces, added_)
                  ? 1
                  : 0;
  }
}

// Readers keep using the old table until the new one has its entries. The two
// together take at most three eighths of the limit. The last growth stops a
// little above what all rows need.
void RowCache::GrowTable() {
  const uint64_t rows = count_rows_();
  Table grown;
  {
    const ReaderLock lock(&lock_);
    const uint64_t doubled = std::max(kFirstBuckets, 2 * table_.count);
    const uint64_t needed =
        (rows + rows / 8) / RowsThatFit(kFirstBuckets) * kFirstBuckets;
    const uint64_t eighth =
        limit_ / 8 / kBytesPerBucket / kGroupBuckets * kGroupBuckets;
    const uint64_t count = std::min({doubled, needed + kFirstBuckets,
                                     2 * eighth, 3 * eighth - table_.count});
    const bool allowed = count > table_.count;
    if (allowed && RowsThatFit(table_.count) <= rows &&
        TryTake(count * kBytesPerBucket)) {
      grown = Table::WithBuckets(count);
      Return((grown.count == 0 ? count : table_.count) * kBytesPerBucket);
    }
    crowded_.store(grown.count == 0, std::memory_order_relaxed);
    if (grown.count == 0) {
      // Without a table, added_ does not advance.
      next_growth_ = table_.count == 0 ? 0 : added_ + count / 8;
      return;
    }
    for (size_t i = 0; i < table_.listed.size(); ++i)
      grown.List(static_cast<uint32_t>(i), table_.listed[i]);
    added_ = 0;
    for (const Bucket& bucket : std::span(table_.buckets, table_.count)) {
      for (size_t way = 0; way < kWays && bucket.slots[way].place != 0; ++way) {
        const Slot& slot = bucket.slots[way];
        grown.Put(bucket.tags[way], slot.place, {slot.stamp}, /*replaces=*/true,
                  added_++);
      }
    }
  }
  next_growth_ = RowsThatFit(grown.count);
  const WriterLock lock(&lock_);
  std::swap(table_, grown);
  empty_.store(false, std::memory_order_relaxed);
}

uint64_t RowCache::segment_bytes() const {
  return std::min(kMaxSegmentBytes, limit_ / (share_ ? 64 : 8));
}

bool RowCache::BeginSegment() {
  // A cache that gets no memory must not stop its readers for every row.
  if (free_ == nullptr) {
    if (!TryTake(segment_bytes())) return false;
    Return(segment_bytes());
  }
  const uint64_t mean_bytes = copied_bytes_ / std::max<uint64_t>(1, copies_);
  // With room for segments' unused ends, and for rows that are larger than
  // those so far.
  const uint64_t all_rows = count_rows_() * mean_bytes * 3 / 2;
  const uint64_t wanted = std::min(all_rows / segment_bytes() + 2,
                                   limit_ / 8 * 5 / segment_bytes());
  const WriterLock lock(&lock_);
  LargeBuffer segment;
  if (segments_.size() > 1 && share_ && share_->IsExcessive()) {
    segments_.pop_front();
    ++first_segment_;
    Return(segment_bytes());
  } else if (segments_.size() < wanted && TryTake(segment_bytes())) {
    segment = NewLargeBuffer(segment_bytes());
    if (segment == nullptr) Return(segment_bytes());
  }
  if (segment == nullptr && segments_.empty()) return false;
  // First, because it may throw.
  segments_.emplace_back();
  if (segment == nullptr) {
    segment = std::move(segments_.front());
    segments_.pop_front();
    ++first_segment_;
  }
  free_ = segment.get();
  free_bytes_ = segment_bytes();
  free_offset_ = (first_segment_ + segments_.size() - 1) % kSegmentNumbers *
                 kMaxSegmentBytes;
  segments_.back() = std::move(segment);
  return true;
}

uint64_t RowCache::bytes() const {
  const ReaderLock lock(&lock_);
  return table_.count * kBytesPerBucket + segments_.size() * segment_bytes();
}

}  // namespace strata::engine
