#include "engine/read/spare_cursors.h"

#include <utility>

#include "engine/read/range_cursor.h"

namespace strata::engine {

SpareCursors::SpareCursors(const Keyspace* keyspace) : keyspace_(keyspace) {}
SpareCursors::~SpareCursors() = default;

std::unique_ptr<RangeCursor> SpareCursors::Take(Revision revision,
                                                bool keys_only) {
  std::unique_ptr<RangeCursor> cursor = spares_.Take();
  if (cursor == nullptr) {
    return std::make_unique<RangeCursor>(keyspace_, revision, keys_only);
  }
  cursor->Renew(revision, keys_only);
  return cursor;
}

void SpareCursors::Return(std::unique_ptr<RangeCursor> cursor) {
  if (cursor->reusable()) spares_.Return(std::move(cursor));
}

}  // namespace strata::engine
