#pragma once

#include <string_view>

#include "engine/store/plain_ops.h"
#include "strata/requests.h"
#include "strata/write_batch.h"

namespace strata::api {

// The operations of a batch, encoded as in engine/store/plain_ops.h.
struct BatchOps {
  static std::string_view Of(const WriteBatch& batch) { return batch.buffer_; }
};

// False proves that no two operations affect the same key.
bool MayOverlap(const WriteBatch& batch);

// The operations as they are, in a transaction that borrows them.
inline TxnRequest TxnOf(std::string_view ops) {
  TxnRequest txn;
  for (engine::PlainOp op; engine::ConsumeOp(&ops, &op);) {
    txn.success.push_back(op.request());
  }
  return txn;
}
inline TxnRequest TxnOf(const WriteBatch& batch) {
  return TxnOf(BatchOps::Of(batch));
}

}  // namespace strata::api
