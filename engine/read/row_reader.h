#pragma once

#include <memory>
#include <span>
#include <string_view>

#include "base/status.h"
#include "engine/mapped_view.h"
#include "engine/read/keyspace.h"
#include "engine/read/row_place.h"

namespace strata::engine {

// Copies a list of rows out of one state of the store, each byte once, and
// verifies the copies. A row is read in the first of these ways that works:
//
//   1. copied from its place, in the file or in the RowCache;
//   2. in a compressed file, decompressed from the group at its place;
//   3. by ReadState::Value, which also reads memtables and reports damage.
//
// A place is not trusted. It comes from an unverified search, perhaps of an
// earlier state, so its page may since have been freed, and a commit may be
// overwriting it during the copy. That is safe for three reasons:
//
//   - The place is compared with the size of the mapping, and a truncation of
//     the file ends only the copy (TryAccess).
//   - All checks use the copy, which cannot change. A group is searched in
//     place, but within its bounds, and zstd gets a copy of the entry.
//   - The copy counts only if it has the wanted key and revision, and the
//     CRC-32C that the index recorded for the put. A row never changes, so an
//     intact one is right wherever it was found. A copy that is torn after its
//     key and revision passes with a chance of one in 2^32, as damage does.
//
// Used by one thread, without the keyspace's lock. The arguments must outlive
// it.
class RowReader {
 public:
  // REQUIRES: rows.size() <= MappedView::kLocateRows
  RowReader(const Keyspace& keyspace, std::shared_ptr<const ReadState> state,
            std::span<WantedRow> rows, RowMemory* memory);

  // Gives the rows their places. Later readers of the same rows can use those.
  void Locate();

  // Gives each entry of `page` that has a null key the next row, until those
  // have reached `max_bytes`. Returns how many entries at the front are
  // complete, or DataLoss for damage, which has been reported. Call once.
  // REQUIRES: a null key for each row
  StatusOr<size_t> Read(std::span<KeyValue> page, size_t max_bytes);
  // For a get: locates the only row, and tries the first two ways. If they
  // fail, Read can try the third.
  bool ReadOneFromItsPlace(KeyValue* kv);
  // What Read has copied.
  size_t rows() const { return next_; }
  size_t bytes() const { return bytes_; }

 private:
  // Unknown if the bytes are not in the file.
  RowPlace PlaceOf(std::string_view stored) const;
  KeyValue* NextEntry() {
    while (entry_->key.data() != nullptr) ++entry_;
    return entry_;
  }
  // If `copy` is the next row, makes it the next entry and advances both.
  bool Accept(std::string_view copy, uint32_t checksum);
  // Allocates the copies of the next rows that can be read in the first way.
  void BeginBatch(size_t room);
  // Both stop at a row whose place is wrong.
  void CopyBatch();
  void CopyAndVerify();
  bool DecompressNext(RowCache::Admit admit);
  Status SearchForNext();

  const Keyspace& keyspace_;
  const std::shared_ptr<const ReadState> state_;
  const MappedView* const mapped_;  // may be null
  const std::string_view file_;
  const bool compressed_;
  const std::span<WantedRow> rows_;
  RowMemory* const memory_;
  size_t bytes_ = 0;
  size_t next_ = 0;
  KeyValue* entry_ = nullptr;  // the entries before it are complete
  // The rows from next_ to batch_end_ are copied to batch_, one after the
  // other.
  size_t batch_end_ = 0;
  char* batch_ = nullptr;
};

}  // namespace strata::engine
