#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "engine/btree/zstd/codec.h"
#include "engine/key_value.h"
#include "node/repair/attempt.h"

namespace strata::node::repair {

// A valid row of the key table. Borrows its bytes.
struct Row {
  engine::ChangeId id = {};
  bool tombstone = false;
  std::string_view bytes = {};
  KeyValue kv = {};
};

// Decodes the elements of the key table. An element is one row, or a compressed
// group of rows. A compression dictionary is stored three times, and any intact
// copy is enough. Used by one thread.
class RowDecoder {
 public:
  Status Load(const Attempt& attempt);

  // Visits the element's valid rows, and returns whether all of its rows are
  // valid.
  StatusOr<bool> ForEachRow(const btree::Item& element,
                            const std::function<Status(const Row&)>& visit);
  // Searches the leaves that fail their page checksum for the row of `put`. A
  // row is accepted if it matches `checksum`, which comes from the index files.
  // The result is valid until the next call.
  std::optional<std::string_view> FindInDamagedLeaves(engine::ChangeId put,
                                                      uint32_t checksum);

 private:
  std::optional<btree::RowDecompressor> decompressor_;
  // The elements of damaged leaves. Plain rows are found by their revision and
  // checksum, and compressed groups by their first change.
  std::map<std::pair<Revision, uint32_t>, std::string_view> unchecked_rows_;
  std::multimap<engine::ChangeId, std::string_view> unchecked_;
  std::string buffer_;
};

}  // namespace strata::node::repair
