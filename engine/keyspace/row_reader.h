#ifndef STRATA_ENGINE_KEYSPACE_ROW_READER_H_
#define STRATA_ENGINE_KEYSPACE_ROW_READER_H_

#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "base/status.h"
#include "engine/keyspace/keyspace.h"

namespace strata::engine {

// Copies a list of rows out of one state of the store, each byte once, and
// verifies the copies. A row with a known place (row_cache.h) costs no search,
// and its bytes are prefetched while those before it are copied.
//
// Used by one thread, without the keyspace's lock. The arguments must outlive
// it.
class RowReader {
 public:
  // Supplies the memory of the copies.
  class Memory {
   public:
    virtual char* Allocate(size_t bytes) = 0;

   protected:
    ~Memory() = default;
  };

  // `places` come from RowCache::Find, of any earlier state.
  RowReader(const Keyspace& keyspace, std::shared_ptr<const ReadState> state,
            std::span<const WantedRow> rows, std::span<RowPlace> places,
            Memory* memory, size_t max_bytes);

  // Begins to fetch the row at `place`, long before it is copied.
  static void Prefetch(const ReadState& state, const RowPlace& place);

  // Copies the bytes at `place` to `to`, and returns their checksum. Nothing if
  // they cannot be read.
  static std::optional<uint32_t> Copy(const RowCache& cache,
                                      const ReadState& state,
                                      const RowPlace& place, char* to);

  // Gives each entry of `page` that has a null key the next row, until those
  // have reached `max_bytes`. Returns how many entries at the front are
  // complete, or DataLoss for damage, which has been reported. Call once.
  //
  // Rows without a place are searched side by side, except for the first
  // `*located`, which is then raised. REQUIRES: a null key for each row
  StatusOr<size_t> Read(std::span<KeyValue> page, size_t* located);
  // What Read has copied.
  size_t rows() const { return next_; }
  size_t bytes() const { return bytes_; }

 private:
  // The place of bytes in the file; unknown if they are elsewhere.
  RowPlace PlaceOf(ChangeId id, std::string_view row) const;
  KeyValue* NextEntry() {
    while (entry_->key.data() != nullptr) ++entry_;
    return entry_;
  }
  // Finds places for the rows from next_ to `end`.
  void Locate(size_t end);
  // Allocates the copies of the next rows that have a place, if any.
  void BeginBatch();
  // Both stop at a row whose place is wrong.
  void CopyBatch();
  void CopyAndVerify();
  Status SearchAndCopy(const WantedRow& wanted, KeyValue* kv);
  void Remember(const WantedRow& wanted, std::string_view row) const;

  const Keyspace& keyspace_;
  const std::shared_ptr<const ReadState> state_;
  const MappedView* const mapped_;  // may be null
  const std::string_view file_;
  const std::span<const WantedRow> rows_;
  const std::span<RowPlace> places_;
  Memory* const memory_;
  const size_t max_bytes_;
  size_t bytes_ = 0;
  size_t next_ = 0;
  KeyValue* entry_ = nullptr;  // the entries before it are complete
  // The rows from next_ to batch_end_ are copied to batch_, one after the
  // other.
  size_t batch_end_ = 0;
  char* batch_ = nullptr;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEYSPACE_ROW_READER_H_
