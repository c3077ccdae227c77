#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/rw_lock.h"
#include "base/thread_annotations.h"
#include "engine/history/cache_budget.h"
#include "engine/read/row_place.h"

namespace strata::engine {

// Saves the next walk of an uncompressed store its searches. It lists the
// places that walks have found by KeyRecord::position, which is the order in
// which the next walk needs them.
//
// Nothing invalidates an entry, although commits move rows and merges of the
// index change positions. An entry has a few bits of its row's checksum, which
// reject most other rows, and RowReader rejects the rest.
//
// Takes eight bytes for each row, as rows are added, and adds nothing beyond
// its limit. Thread-safe.
class PlaceList {
 public:
  // As for RowCache.
  void ShareBudget(CacheBudget* budget) {
    limit_ = budget->limit();
    budget_ = budget;
  }

  // Sets the places that are listed, and returns whether all are.
  bool Find(std::span<WantedRow> rows) const;
  void Add(std::span<const WantedRow> rows);
  uint64_t bytes() const;

 private:
  static constexpr size_t kChunkRows = 512;
  using Chunk = std::array<std::atomic<uint64_t>, kChunkRows>;

  // Null if its chunk is missing.
  std::atomic<uint64_t>* EntryAt(uint32_t position) const
      REQUIRES_SHARED(lock_);
  // False at the limit.
  bool AddChunk(size_t number);

  uint64_t limit_ = 0;
  CacheBudget* budget_ = nullptr;  // may be null
  // Calls of AddChunk that fail without stopping the readers.
  std::atomic<int> refusals_ = 0;

  mutable RwLock lock_;  // held alone only to add a chunk
  std::vector<std::unique_ptr<Chunk>> chunks_ GUARDED_BY(lock_);
  uint64_t bytes_ GUARDED_BY(lock_) = 0;
  std::optional<CacheBudget::Share> share_ GUARDED_BY(lock_);
};

}  // namespace strata::engine
