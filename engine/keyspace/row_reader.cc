#include "engine/keyspace/row_reader.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "base/crc32c_copy.h"
#include "base/memory.h"
#include "base/posix/mapping_faults.h"
#include "engine/index/read_probe.h"
#include "engine/keyspace/selection.h"

namespace strata::engine {
namespace {

// Enough to cover the latency of memory and of a TLB miss.
constexpr ptrdiff_t kRowsAheadBytes = 2048;
constexpr size_t kMaxBatchRows = 64;
constexpr size_t kLineBytes = 64;
constexpr size_t kMemoryPageBytes = 4096;

std::string_view FileOf(const ReadState& state) {
  const MappedView* const mapped = state.view->mapped();
  return mapped != nullptr ? mapped->bytes() : std::string_view();
}

// Null if the place is unknown, or beyond the end of the file.
inline const char* AddressOf(std::string_view file, const RowPlace& place) {
  if (place.copy != nullptr) return place.copy;
  return place.known() && place.offset + place.size <= file.size()
             ? file.data() + place.offset
             : nullptr;
}

// The bytes of a row that its copy does not prefetch by itself.
inline uint32_t HeadBytes(const RowPlace& place) {
  return std::min<uint32_t>(place.size, crc32c::kCopyAheadBytes);
}

inline void PrefetchHead(const char* address, const RowPlace& place) {
  const size_t skew = reinterpret_cast<uintptr_t>(address) % kLineBytes;
  PrefetchLines(address, skew + HeadBytes(place));
}

// Only prefetches that are close together overlap their TLB misses.
inline void PrefetchPages(const char* address, const RowPlace& place) {
  for (size_t at = 0; at < place.size; at += kMemoryPageBytes)
    PrefetchLines(address + at, 1);
}

}  // namespace

RowReader::RowReader(const Keyspace& keyspace,
                     std::shared_ptr<const ReadState> state,
                     std::span<const WantedRow> rows,
                     std::span<RowPlace> places, Memory* memory,
                     size_t max_bytes)
    : keyspace_(keyspace),
      state_(std::move(state)),
      mapped_(state_->view->mapped()),
      file_(FileOf(*state_)),
      rows_(rows),
      places_(places),
      memory_(memory),
      max_bytes_(max_bytes) {}

void RowReader::Prefetch(const ReadState& state, const RowPlace& place) {
  const char* const address = AddressOf(FileOf(state), place);
  if (address == nullptr) return;
  PrefetchPages(address, place);
  PrefetchHead(address, place);
}

std::optional<uint32_t> RowReader::Copy(const RowCache& cache,
                                        const ReadState& state,
                                        const RowPlace& place, char* to) {
  const char* const from = AddressOf(FileOf(state), place);
  std::optional<uint32_t> checksum;
  const auto copy = [&] {
    ProbeRead();
    checksum = crc32c::CopyLongAndExtend(0, from, place.size, to);
  };
  if (place.copy != nullptr) {
    cache.ReadCopies({&place, 1}, std::cref(copy));
  } else if (from != nullptr) {
    TryAccess(std::cref(copy));
  }
  return checksum;
}

RowPlace RowReader::PlaceOf(ChangeId id, std::string_view row) const {
  const uint64_t offset = reinterpret_cast<uintptr_t>(row.data()) -
                          reinterpret_cast<uintptr_t>(file_.data());
  if (offset >= std::min<uint64_t>(file_.size(), RowPlace::kOffsetEnd) ||
      row.size() >= RowPlace::kSizeEnd) {
    return {};
  }
  return {.offset = offset,
          .size = static_cast<uint32_t>(row.size()),
          .mark = RowPlace::MarkOf(id)};
}

void RowReader::Locate(size_t count) {
  const size_t end = std::min(next_ + count, rows_.size());
  const Revision flushed_end = state_->first_in_memtables();
  const auto wanted = [&](size_t i) {
    return !places_[i].known() && rows_[i].state.id.main < flushed_end;
  };
  size_t first = next_;
  while (first < end && !wanted(first)) ++first;
  if (first == end) return;

  std::array<KeyState, ReadState::kLocateKeys> unknown;
  size_t size = 0;
  for (size_t i = first; i < end; ++i) {
    if (wanted(i)) unknown[size++] = rows_[i].state;
  }
  // Any other view only warms its pages.
  const ReadState::Located located =
      state_->Locate(std::span(unknown).first(size), mapped_);
  for (size_t i = first, found = 0; i < end; ++i) {
    if (!wanted(i)) continue;
    const std::string_view row = located[found++];
    places_[i] = PlaceOf(rows_[i].state.id, row);
    if (places_[i].known()) Remember(rows_[i], row);
  }
}

// The rows of a leaf are noted together, so that one search serves them all.
// The others may be older changes of their keys, so they replace no entry.
void RowReader::Remember(const WantedRow& wanted, std::string_view row) const {
  RowCache& cache = keyspace_.cache;
  const RowCache::Entry own = {wanted.tag, PlaceOf(wanted.state.id, row),
                               /*replaces=*/true, wanted.stamp()};
  if (!own.place.known()) {
    if (state_->view->decompresses()) cache.AddCopy(wanted, row);
    return;
  }
  struct {
    std::array<RowCache::Entry, 32> entries;
    size_t size = 0;
  } found;
  const auto add = [this, &found](std::string_view name,
                                  std::string_view near) {
    ChangeId id;
    bool tombstone = false;
    std::string_view key;
    if (!ParseRevisionKey(name, &id, &tombstone) || tombstone ||
        !DecodeKey(near, &key))
      return;
    found.entries[found.size] = {WantedRow::TagOf(key), PlaceOf(id, near),
                                 /*replaces=*/false};
    if (!found.entries[found.size].place.known() ||
        ++found.size < found.entries.size())
      return;
    keyspace_.cache.AddPlaces(found.entries);
    found.size = 0;
  };
  if (cache.has_room()) mapped_->VisitNeighbors(row, add);
  found.entries[found.size++] = own;
  cache.AddPlaces(std::span(found.entries).first(found.size));
}

void RowReader::CopyBatch() {
  const bool copies = places_[next_].copy != nullptr;
  const size_t end = std::min(places_.size(), next_ + kMaxBatchRows);
  size_t bytes = 0;
  for (; batch_end_ < end && bytes_ + bytes < max_bytes_; ++batch_end_) {
    const RowPlace& place = places_[batch_end_];
    const char* const address = AddressOf(file_, place);
    if (address == nullptr || (place.copy != nullptr) != copies) break;
    PrefetchPages(address, place);
    bytes += place.size;
  }
  verified_ = 0;
  if (bytes == 0) return;
  batch_ = memory_->Allocate(bytes);
  bytes_ += bytes;
  const auto copy = [this] { CopyAndVerify(); };
  if (copies) {
    keyspace_.cache.ReadCopies(places_.subspan(next_, batch_end_ - next_),
                               copy);
  } else {
    TryAccess(copy);
  }
}

// The prefetches stay kRowsAheadBytes ahead of the copy, also past the batch.
void RowReader::CopyAndVerify() {
  size_t ahead = next_;
  ptrdiff_t due = kRowsAheadBytes;
  char* to = batch_;
  for (size_t row = next_; row < batch_end_; ++row) {
    const RowPlace& place = places_[row];
    for (due += HeadBytes(place); due > 0 && ahead < places_.size(); ++ahead) {
      const char* const address = AddressOf(file_, places_[ahead]);
      if (address != nullptr) PrefetchHead(address, places_[ahead]);
      due -= HeadBytes(places_[ahead]);
    }
    ProbeRead();
    const uint32_t crc =
        crc32c::CopyLongAndExtend(0, AddressOf(file_, place), place.size, to);
    to += place.size;
    const bool right = crc == rows_[row].state.checksum;
    verified_ |= uint64_t{right} << (row - next_);
  }
}

Status RowReader::SearchAndCopy(const WantedRow& wanted, KeyValue* kv) {
  const KeyState& key = wanted.state;
  const std::shared_ptr<const ReadState> state = ForOneRange(state_);
  ASSIGN_OR_RETURN(const std::string_view row, keyspace_.Value(*state, key));
  if (key.id.main < state->first_in_memtables()) Remember(wanted, row);
  char* const to = memory_->Allocate(row.size());
  bytes_ += row.size();
  ASSIGN_OR_RETURN(*kv, DecodeKeyValue({to, row.copy(to, row.size())}));
  return Status::Ok();
}

Status RowReader::Next(KeyValue* kv) {
  if (next_ == batch_end_) CopyBatch();
  const size_t row = next_++;
  if (row < batch_end_) {
    const std::string_view copy(batch_, places_[row].size);
    batch_ += copy.size();
    // The key and the revision rule out another row with the same checksum.
    if ((std::exchange(verified_, verified_ >> 1) & 1) != 0 &&
        DecodeUsualKeyValue(copy, kv) && kv->key == rows_[row].key &&
        kv->mod_revision == rows_[row].state.id.main) [[likely]] {
      return Status::Ok();
    }
  } else {
    batch_end_ = next_;
  }
  return SearchAndCopy(rows_[row], kv);
}

}  // namespace strata::engine
