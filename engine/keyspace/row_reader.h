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

  // Whether the rows that were returned have reached `max_bytes`.
  bool full() const { return next_ == batch_end_ && bytes_ >= max_bytes_; }
  size_t bytes() const { return bytes_; }
  // Searches for those of the next `count` rows that have no place, side by
  // side. REQUIRES: count <= ReadState::kLocateKeys
  void Locate(size_t count);
  // DataLoss for damage, which has been reported. REQUIRES: !full()
  Status Next(KeyValue* kv);

 private:
  // The place of bytes in the file; unknown if they are elsewhere.
  RowPlace PlaceOf(ChangeId id, std::string_view row) const;
  // Copies the next rows that have a place, if any.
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
  // The rows from next_ to batch_end_ are copied, one after the other. Each has
  // a bit, from the lowest on, that is set if its checksum is right.
  size_t batch_end_ = 0;
  char* batch_ = nullptr;
  uint64_t verified_ = 0;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEYSPACE_ROW_READER_H_
