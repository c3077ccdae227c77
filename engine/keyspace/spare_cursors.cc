#include "engine/keyspace/spare_cursors.h"

#include <utility>

#include "engine/keyspace/range_cursor.h"

namespace strata::engine {

SpareCursors::~SpareCursors() {
  for (const Slot& slot : slots_) delete slot.cursor.load();
}

inline std::unique_ptr<RangeCursor> SpareCursors::Exchange(
    std::unique_ptr<RangeCursor> cursor) {
  Slot& slot = slots_[ThreadShards::ThreadNumber()];
  return std::unique_ptr<RangeCursor>(slot.cursor.exchange(cursor.release()));
}

std::unique_ptr<RangeCursor> SpareCursors::Take(Revision revision,
                                                bool keys_only) {
  std::unique_ptr<RangeCursor> cursor = Exchange(nullptr);
  if (cursor == nullptr) {
    return std::make_unique<RangeCursor>(keyspace_, revision, keys_only);
  }
  cursor->Renew(revision, keys_only);
  return cursor;
}

void SpareCursors::Return(std::unique_ptr<RangeCursor> cursor) {
  if (cursor->reusable()) Exchange(std::move(cursor));
}

}  // namespace strata::engine
