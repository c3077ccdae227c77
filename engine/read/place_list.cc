#include "engine/read/place_list.h"

#include <algorithm>

namespace strata::engine {
namespace {

// The bits of an entry above its place are the low ones of the checksum.
constexpr uint64_t kMarkUnit = RowPlace::kSizeEnd * RowPlace::kOffsetEnd;
// Other stores may return memory, so a full list asks again now and then.
constexpr int kRefusalsPerAttempt = 1000;

uint64_t MarkOf(const WantedRow& row) { return row.checksum * kMarkUnit; }

}  // namespace

inline std::atomic<uint64_t>* PlaceList::EntryAt(uint32_t position) const {
  const size_t number = position / kChunkRows;
  if (number >= chunks_.size() || chunks_[number] == nullptr) return nullptr;
  return &(*chunks_[number])[position % kChunkRows];
}

bool PlaceList::Find(std::span<WantedRow> rows) const {
  if (limit_ == 0) return false;
  const ReaderLock lock(&lock_);
  bool all = true;
  for (WantedRow& row : rows) {
    if (const auto* const entry = EntryAt(row.position)) {
      const uint64_t packed =
          entry->load(std::memory_order_relaxed) ^ MarkOf(row);
      if (packed < kMarkUnit) row.place = RowPlace::Unpack(packed);
    }
    all &= row.place.known();
  }
  return all;
}

void PlaceList::Add(std::span<const WantedRow> rows) {
  if (limit_ == 0) return;
  auto row = rows.begin();
  do {
    const ReaderLock lock(&lock_);
    for (; row != rows.end(); ++row) {
      if (row->position == kNoPosition || !row->place.known()) continue;
      auto* const entry = EntryAt(row->position);
      if (entry == nullptr) break;
      entry->store(row->place.Pack() | MarkOf(*row), std::memory_order_relaxed);
    }
  } while (row != rows.end() && AddChunk(row->position / kChunkRows));
}

bool PlaceList::AddChunk(size_t number) {
  if (refusals_ > 0 && --refusals_ >= 0) return false;
  auto chunk = std::make_unique<Chunk>();
  const WriterLock lock(&lock_);
  if (number < chunks_.size() && chunks_[number] != nullptr) return true;
  const size_t count = std::max(chunks_.size(), number + 1);
  const uint64_t added =
      sizeof(Chunk) + 2 * (count - chunks_.size()) * sizeof(chunk);
  if (budget_ != nullptr && !share_) share_.emplace(budget_);
  if (bytes_ + added > limit_ || (share_ && !share_->TryTake(added))) {
    refusals_ = kRefusalsPerAttempt;
    return false;
  }
  bytes_ += added;
  chunks_.resize(count);
  chunks_[number] = std::move(chunk);
  return true;
}

uint64_t PlaceList::bytes() const {
  const ReaderLock lock(&lock_);
  return bytes_;
}

}  // namespace strata::engine
