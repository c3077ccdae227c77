#ifndef STRATA_SERVER_REPAIR_ROW_DECODER_H_
#define STRATA_SERVER_REPAIR_ROW_DECODER_H_

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "engine/btree/zstd/codec.h"
#include "engine/key_value.h"
#include "server/repair/attempt.h"

namespace strata::server::repair {

// A valid row of the key table. Borrows its bytes.
struct Row {
  engine::ChangeId id = {};
  bool tombstone = false;
  std::string_view bytes = {};
  KeyValue kv = {};
};

// Decodes the key table's elements, with each dictionary of which one copy is
// intact. Used by one thread.
class RowDecoder {
 public:
  Status Load(const Attempt& attempt);

  // Visits the rows that can be decoded, and returns whether all can.
  StatusOr<bool> ForEachRow(const btree::Item& element,
                            const std::function<Status(const Row&)>& visit);
  // As for a get, the checksum in the index vouches for a single row. The
  // result is valid until the next call.
  std::optional<std::string_view> FindInDamagedLeaves(engine::ChangeId put,
                                                      uint32_t checksum);

 private:
  std::optional<btree::RowDecompressor> decompressor_;
  // Of damaged leaves: plain rows by their checksum, and groups by their first
  // change.
  std::map<std::pair<Revision, uint32_t>, std::string_view> unchecked_rows_;
  std::multimap<engine::ChangeId, std::string_view> unchecked_;
  std::string buffer_;
};

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_ROW_DECODER_H_
