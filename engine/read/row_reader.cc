#include "engine/read/row_reader.h"

#include <algorithm>
#include <atomic>
#include <functional>
#include <utility>

#include "base/crc32c_copy.h"
#include "base/format.h"
#include "base/memory.h"
#include "base/posix/mapping_faults.h"
#include "engine/index/read_probe.h"
#include "engine/read/selection.h"

namespace strata::engine {
namespace {

// Enough to cover the latency of memory and of a TLB miss.
constexpr ptrdiff_t kRowsAheadBytes = 2048;
constexpr size_t kMaxBatchRows = 64;
constexpr size_t kMemoryPageBytes = 4096;

// Initializing all entries would cost a short walk as much as a row.
template <typename T>
union LocateBuffer {
  LocateBuffer() {}  // NOLINT(modernize-use-equals-default)
  T entries[MappedView::kLocateRows];
};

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
                     std::span<WantedRow> rows, RowMemory* memory)
    : keyspace_(keyspace),
      state_(std::move(state)),
      mapped_(state_->view->mapped()),
      file_(mapped_ != nullptr ? mapped_->bytes() : std::string_view()),
      compressed_(state_->view->decompresses()),
      rows_(rows),
      memory_(memory) {}

inline RowPlace RowReader::PlaceOf(std::string_view stored) const {
  const uint64_t offset = reinterpret_cast<uintptr_t>(stored.data()) -
                          reinterpret_cast<uintptr_t>(file_.data());
  if (offset >= file_.size()) return {};
  return {.offset = offset, .size = static_cast<uint32_t>(stored.size())};
}

// Listed places go to the view too, because their pages may be on the disk.
void RowReader::Locate() {
  if (mapped_ == nullptr) return;
  if (compressed_ && keyspace_.cache.Find(rows_)) return;
  const bool lists = !compressed_ && !keyspace_.places.Find(rows_);
  const Revision flushed_end = state_->first_in_memtables();
  const auto is_in_file = [flushed_end](const WantedRow& row) {
    return row.place.copy == nullptr && row.id.main < flushed_end;
  };
  LocateBuffer<ChangeId> ids;
  LocateBuffer<std::string_view> stored;
  size_t count = 0;
  for (const WantedRow& row : rows_) {
    if (!is_in_file(row)) continue;
    const char* const address = AddressOf(file_, row.place);
    std::construct_at(&ids.entries[count], row.id);
    std::construct_at(&stored.entries[count++], address,
                      address != nullptr ? row.place.size : 0);
  }
  if (count == 0) return;
  mapped_->Locate(std::span(ids.entries).first(count),
                  std::span(stored.entries).first(count));
  count = 0;
  for (WantedRow& row : rows_) {
    if (is_in_file(row)) row.place = PlaceOf(stored.entries[count++]);
  }
  if (lists) keyspace_.places.Add(rows_);
}

[[gnu::always_inline]] inline bool RowReader::Accept(std::string_view copy,
                                                     uint32_t checksum) {
  const WantedRow& row = rows_[next_];
  const bool right = checksum == row.checksum;
  KeyValue* const kv = NextEntry();
  if (!right || !DecodeUsualKeyValue(copy, kv) ||
      kv->mod_revision != row.id.main || kv->key != row.key) [[unlikely]] {
    *kv = {};
    return false;
  }
  ++entry_;
  ++next_;
  return true;
}

void RowReader::BeginBatch(size_t room) {
  const std::string_view file = file_;
  size_t rows = 0;
  size_t bytes = 0;
  for (const WantedRow& row :
       rows_.subspan(next_, std::min(rows_.size() - next_, kMaxBatchRows))) {
    const char* const address = AddressOf(file, row.place);
    if (address == nullptr || (row.place.copy != nullptr) != compressed_) break;
    PrefetchPages(address, row.place);
    ++rows;
    bytes += CopyBytes(row.place);
    if (bytes >= room) break;
  }
  batch_end_ = next_ + rows;
  if (rows > 0) batch_ = memory_->Allocate(bytes);
  bytes_ += bytes;
}

void RowReader::CopyBatch() {
  const auto copy = [this] { CopyAndVerify(); };
  if (compressed_) {
    keyspace_.cache.Read(rows_.subspan(next_, batch_end_ - next_), copy);
  } else {
    TryAccess(copy);
  }
}

// The prefetches stay about kRowsAheadBytes ahead of the copy, also past the
// batch. A fault ends this function inside a copy, where the members are
// consistent.
void RowReader::CopyAndVerify() {
  const std::string_view file = file_;
  const WantedRow* const end = rows_.data() + rows_.size();
  const WantedRow* ahead = &rows_[next_];
  ptrdiff_t due = kRowsAheadBytes;
  for (const WantedRow& row : rows_.subspan(next_, batch_end_ - next_)) {
    const RowPlace& place = row.place;
    for (due += HeadBytes(place); due > 0 && ahead != end; ++ahead) {
      PrefetchHead(file, ahead->place);
      due -= HeadBytes(ahead->place);
    }
    ProbeRead();
    std::atomic_signal_fence(std::memory_order_seq_cst);
    const uint32_t checksum = crc32c::CopyLongAndExtend(
        0, place.copy != nullptr ? place.copy : &file[place.offset], place.size,
        batch_);
    if (!Accept({batch_, place.size}, checksum)) return;
    batch_ += CopyBytes(place);
  }
}

bool RowReader::DecompressNext(RowCache::Admit admit) {
  const WantedRow& row = rows_[next_];
  const char* const group = AddressOf(file_, row.place);
  if (group == nullptr || row.place.copy != nullptr) return false;
  ProbeRead();
  const std::string_view plain =
      mapped_->Decompress(row.id, {group, row.place.size}, memory_);
  bytes_ += plain.size();
  if (!Accept(plain, crc32c::Value(plain))) return false;
  keyspace_.cache.Add(row.checksum, plain, admit);
  return true;
}

Status RowReader::SearchForNext() {
  WantedRow& wanted = rows_[next_];
  const std::shared_ptr<const ReadState> state = ForOneRange(state_);
  const StatusOr<std::string_view> found =
      keyspace_.Value(*state, {.id = wanted.id, .checksum = wanted.checksum});
  if (IsDamage(found.status())) {
    return found.status().WithContext(Format("key {}", Printable(wanted.key)));
  }
  ASSIGN_OR_RETURN(const std::string_view row, found);
  if (wanted.place.known() && !compressed_) {  // the row has moved
    wanted.place = PlaceOf(row);
    keyspace_.places.Add({&wanted, 1});
  }
  char* const to = memory_->Allocate(row.size());
  bytes_ += row.size();
  ASSIGN_OR_RETURN(*NextEntry(),
                   DecodeKeyValue({to, row.copy(to, row.size())}));
  ++entry_;
  ++next_;
  return Status::Ok();
}

bool RowReader::ReadOneFromItsPlace(KeyValue* kv) {
  WantedRow& row = rows_.front();
  if (mapped_ == nullptr || row.id.main >= state_->first_in_memtables())
    return false;
  entry_ = kv;
  if (!compressed_ || !keyspace_.cache.Find(rows_)) {
    std::string_view stored;
    mapped_->Locate({&row.id, 1}, {&stored, 1});
    row.place = PlaceOf(stored);
  }
  if (compressed_ && DecompressNext(RowCache::Admit::kSecondTime)) return true;
  PrefetchHead(file_, row.place);
  BeginBatch(/*room=*/0);
  if (batch_end_ > 0) CopyBatch();
  row.place = {};
  batch_end_ = 0;
  return next_ > 0;
}

StatusOr<size_t> RowReader::Read(std::span<KeyValue> page, size_t max_bytes) {
  entry_ = page.data();
  while (next_ < rows_.size()) {
    if (next_ >= batch_end_) {
      if (bytes_ >= max_bytes) return entry_ - page.data();
      if (compressed_ && DecompressNext(RowCache::Admit::kAtOnce)) continue;
      BeginBatch(max_bytes - std::min(max_bytes, bytes_));
    }
    if (next_ < batch_end_) {
      CopyBatch();
      if (next_ == batch_end_) continue;
      batch_ += CopyBytes(rows_[next_].place);
    }
    RETURN_IF_ERROR(SearchForNext());
  }
  return page.size();
}

}  // namespace strata::engine
