#include "engine/keyspace/row_reader.h"

#include <algorithm>
#include <array>
#include <atomic>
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

// The number of steps does not depend on the address, so it is predictable.
inline void PrefetchHead(std::string_view file, const RowPlace& place) {
  const char* const address = AddressOf(file, place);
  if (address == nullptr) return;
  PrefetchLines(address, HeadBytes(place));
  PrefetchLines(address + HeadBytes(place) - 1, 1);
}

// Likewise, the copies of a batch have the same alignment.
inline size_t CopyBytes(const RowPlace& place) {
  constexpr size_t kVectorBytes = 32;
  return (place.size + kVectorBytes - 1) / kVectorBytes * kVectorBytes;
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
  const std::string_view file = FileOf(state);
  const char* const address = AddressOf(file, place);
  if (address == nullptr) return;
  PrefetchPages(address, place);
  PrefetchHead(file, place);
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

void RowReader::Locate(size_t end) {
  const Revision flushed_end = state_->first_in_memtables();
  const auto wanted = [&](size_t i) {
    return !places_[i].known() && rows_[i].modified < flushed_end;
  };
  size_t first = next_;
  while (first < end && !wanted(first)) ++first;
  if (first == end) return;

  std::array<KeyState, ReadState::kLocateKeys> unknown;
  size_t size = 0;
  for (size_t i = first; i < end; ++i) {
    if (wanted(i)) unknown[size++] = rows_[i].state();
  }
  // Any other view only warms its pages.
  const ReadState::Located located =
      state_->Locate(std::span(unknown).first(size), mapped_);
  for (size_t i = first, found = 0; i < end; ++i) {
    if (!wanted(i)) continue;
    const std::string_view row = located[found++];
    places_[i] = PlaceOf(rows_[i].id(), row);
    if (places_[i].known()) Remember(rows_[i], row);
  }
}

// The rows of a leaf are noted together, so that one search serves them all.
// The others may be older changes of their keys, so they replace no entry.
void RowReader::Remember(const WantedRow& wanted, std::string_view row) const {
  RowCache& cache = keyspace_.cache;
  const RowCache::Entry own = {wanted.tag(), PlaceOf(wanted.id(), row),
                               /*replaces=*/true, wanted.stamp(),
                               wanted.position};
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

void RowReader::BeginBatch() {
  const std::string_view file = file_;
  const bool copies = places_[next_].copy != nullptr;
  const size_t room = max_bytes_ - bytes_;
  size_t rows = 0;
  size_t bytes = 0;
  for (const RowPlace& place : places_.subspan(
           next_, std::min(places_.size() - next_, kMaxBatchRows))) {
    const char* const address = AddressOf(file, place);
    if (address == nullptr || (place.copy != nullptr) != copies) break;
    PrefetchPages(address, place);
    ++rows;
    bytes += CopyBytes(place);
    if (bytes >= room) break;
  }
  batch_end_ = next_ + rows;
  if (rows > 0) batch_ = memory_->Allocate(bytes);
  bytes_ += bytes;
}

void RowReader::CopyBatch() {
  const auto copy = [this] { CopyAndVerify(); };
  if (places_[next_].copy != nullptr) {
    keyspace_.cache.ReadCopies(places_.subspan(next_, batch_end_ - next_),
                               copy);
  } else {
    TryAccess(copy);
  }
}

// The prefetches stay about kRowsAheadBytes ahead of the copy, also past the
// batch. A fault ends this function inside a copy, where the members are
// consistent.
void RowReader::CopyAndVerify() {
  const std::string_view file = file_;
  const RowPlace* const places_end = places_.data() + places_.size();
  const RowPlace* place = &places_[next_];
  const RowPlace* ahead = place;
  ptrdiff_t due = kRowsAheadBytes;
  for (const WantedRow& row : rows_.subspan(next_, batch_end_ - next_)) {
    for (due += HeadBytes(*place); due > 0 && ahead != places_end; ++ahead) {
      PrefetchHead(file, *ahead);
      due -= HeadBytes(*ahead);
    }
    ProbeRead();
    std::atomic_signal_fence(std::memory_order_seq_cst);
    const uint32_t crc = crc32c::CopyLongAndExtend(
        0, place->copy != nullptr ? place->copy : &file[place->offset],
        place->size, batch_);
    const bool right = crc == row.checksum;
    KeyValue* const kv = NextEntry();
    // The key and the revision rule out another row with the same checksum.
    if (!right || !DecodeUsualKeyValue({batch_, place->size}, kv) ||
        kv->mod_revision != row.modified || kv->key != row.key) [[unlikely]] {
      *kv = {};
      return;
    }
    batch_ += CopyBytes(*place++);
    ++entry_;
    ++next_;
  }
}

Status RowReader::SearchAndCopy(const WantedRow& wanted, KeyValue* kv) {
  const KeyState key = wanted.state();
  const std::shared_ptr<const ReadState> state = ForOneRange(state_);
  const StatusOr<std::string_view> found = keyspace_.Value(*state, key);
  if (IsDamage(found.status())) {
    return found.status().WithContext("key " + Printable(wanted.key));
  }
  ASSIGN_OR_RETURN(const std::string_view row, found);
  if (key.id.main < state->first_in_memtables()) Remember(wanted, row);
  char* const to = memory_->Allocate(row.size());
  bytes_ += row.size();
  ASSIGN_OR_RETURN(*kv, DecodeKeyValue({to, row.copy(to, row.size())}));
  return Status::Ok();
}

StatusOr<size_t> RowReader::Read(std::span<KeyValue> page, size_t* located) {
  entry_ = page.data();
  while (next_ < rows_.size()) {
    if (next_ >= batch_end_) {
      if (bytes_ >= max_bytes_) return entry_ - page.data();
      if (!places_[next_].known() && next_ >= *located) {
        *located = std::min(next_ + ReadState::kLocateKeys, rows_.size());
        Locate(*located);
      }
      BeginBatch();
    }
    if (next_ < batch_end_) {
      CopyBatch();
      if (next_ == batch_end_) continue;
      batch_ += CopyBytes(places_[next_]);
    }
    RETURN_IF_ERROR(SearchAndCopy(rows_[next_++], NextEntry()));
    ++entry_;
  }
  return page.size();
}

}  // namespace strata::engine
