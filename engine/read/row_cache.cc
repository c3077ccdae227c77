#include "engine/read/row_cache.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstring>
#include <memory>
#include <mutex>

namespace strata::engine {
namespace {

constexpr size_t kWays = 5;
constexpr size_t kGroupBuckets = 4;
constexpr size_t kBytesPerBucket = 64;
constexpr uint64_t kFirstBuckets = 128;
// The size of a huge page, which saves the reads most of their TLB misses.
constexpr uint64_t kMaxSegmentBytes = 2 << 20;
// Offsets of copies wrap around.
constexpr uint64_t kSegmentNumbers = RowPlace::kOffsetEnd / kMaxSegmentBytes;

// At this load, hardly a row finds all buckets of its group full.
uint64_t RowsThatFit(uint64_t buckets) { return buckets * kWays / 2; }

// Lets a std::unique_lock try to take a Mutex.
struct TriedMutex {
  bool try_lock() const NO_THREAD_SAFETY_ANALYSIS { return mutex->TryLock(); }
  void unlock() const NO_THREAD_SAFETY_ANALYSIS { mutex->Unlock(); }

  Mutex* mutex;
};

}  // namespace

// One cache line. A reader may see the checksum of one entry with the place of
// another, which is just a wrong hint.
struct alignas(kBytesPerBucket) RowCache::Bucket {
  std::array<std::atomic<uint64_t>, kWays> places = {};  // filled in order
  std::array<std::atomic<uint32_t>, kWays> checksums = {};
};

RowCache::Table RowCache::Table::WithBuckets(uint64_t count) {
  // The CPU fetches aligned pairs of lines. A large buffer is aligned.
  constexpr size_t kPairBytes = 2 * sizeof(Bucket);
  static_assert(sizeof(Bucket) == kBytesPerBucket);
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
  return table;
}

inline RowCache::Bucket* RowCache::Table::BucketOf(uint32_t checksum) const {
  // A CRC is linear, so similar rows would crowd into some buckets.
  constexpr uint32_t kGoldenRatio = 0x9e3779b1;
  return &buckets[uint32_t{checksum * kGoldenRatio} * count >> 32];
}

inline uint64_t RowCache::Table::Find(uint32_t checksum) const {
  const size_t home = BucketOf(checksum) - buckets;
  for (size_t step = 0; step < kGroupBuckets; ++step) {
    const Bucket& bucket = buckets[home ^ step];
    // Without branches, which would be mispredicted for nearly every row.
    unsigned found = 0;
#pragma GCC unroll 5
    for (size_t way = 0; way < kWays; ++way) {
      const uint32_t there =
          bucket.checksums[way].load(std::memory_order_relaxed);
      found |= unsigned{there == checksum} << way;
    }
    if (found != 0) {
      return bucket.places[std::countr_zero(found)].load(
          std::memory_order_acquire);
    }
    if (bucket.places.back().load(std::memory_order_relaxed) == 0) break;
  }
  return 0;
}

bool RowCache::Table::Put(uint32_t checksum, uint64_t packed,
                          uint64_t turn) const {
  const auto store = [&](Bucket* bucket, size_t way) {
    bucket->checksums[way].store(checksum, std::memory_order_relaxed);
    bucket->places[way].store(packed, std::memory_order_release);
  };
  const size_t home = BucketOf(checksum) - buckets;
  for (size_t step = 0; step < kGroupBuckets; ++step) {
    Bucket& bucket = buckets[home ^ step];
    for (size_t way = 0; way < kWays; ++way) {
      const bool free = bucket.places[way].load(std::memory_order_relaxed) == 0;
      if (free ||
          bucket.checksums[way].load(std::memory_order_relaxed) == checksum) {
        store(&bucket, way);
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

bool RowCache::Find(std::span<WantedRow> rows) const {
  constexpr size_t kAheadRows = 24;
  if (limit_ < kMinLimit) return false;
  const ReaderLock lock(&lock_);
  if (table_.count == 0) return false;
  size_t found = 0;
  for (size_t i = 0, ahead = 0; i < rows.size(); ++i) {
    for (; ahead < std::min(i + kAheadRows, rows.size()); ++ahead) {
      PrefetchLines(table_.BucketOf(rows[ahead].checksum), 1);
    }
    RowPlace place = RowPlace::Unpack(table_.Find(rows[i].checksum));
    const char* const segment = SegmentOf(place.offset);
    if (!place.known() || segment == nullptr) continue;
    place.copy = segment + place.offset % kMaxSegmentBytes;
    rows[i].place = place;
    ++found;
  }
  return found == rows.size();
}

void RowCache::Read(std::span<const WantedRow> rows,
                    const std::function<void()>& read) const {
  const ReaderLock lock(&lock_);
  for (const WantedRow& row : rows) {
    if (SegmentOf(row.place.offset) == nullptr) return;
  }
  read();
}

// The analysis does not follow a std::unique_lock. Only the adding thread
// replaces the table, so that thread reads it without lock_.
void RowCache::Add(uint32_t checksum, std::string_view row,
                   Admit admit) NO_THREAD_SAFETY_ANALYSIS {
  if (limit_ < kMinLimit ||
      row.size() >= std::min(RowPlace::kSizeEnd, segment_bytes() / 4))
    return;
  TriedMutex adding{&adding_};
  const std::unique_lock lock(adding, std::try_to_lock);
  if (!lock) return;
  if (added_ >= next_growth_) GrowTable();
  if (table_.count == 0) return;
  RowPlace place = {.offset = 1};  // unknown, but not a free entry
  if (admit == Admit::kAtOnce || table_.Find(checksum) != 0) {
    if (row.size() > free_bytes_ && !BeginSegment()) return;
    place = {.offset = free_offset_, .size = static_cast<uint32_t>(row.size())};
    free_ += row.copy(free_, row.size());
    free_offset_ += row.size();
    free_bytes_ -= row.size();
    ++copies_;
    copied_bytes_ += row.size();
  }
  if (table_.Put(checksum, place.Pack(), added_)) ++added_;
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
    if (grown.count == 0) {
      // Without a table, added_ does not advance.
      next_growth_ = table_.count == 0 ? 0 : added_ + count / 8;
      return;
    }
    added_ = 0;
    for (const Bucket& bucket : std::span(table_.buckets, table_.count)) {
      for (size_t way = 0; way < kWays && bucket.places[way] != 0; ++way) {
        grown.Put(bucket.checksums[way], bucket.places[way], added_++);
      }
    }
  }
  next_growth_ = RowsThatFit(grown.count);
  const WriterLock lock(&lock_);
  std::swap(table_, grown);
}

uint64_t RowCache::segment_bytes() const {
  return std::min(kMaxSegmentBytes, limit_ / segments_min_);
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
