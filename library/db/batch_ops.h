#pragma once

#include <algorithm>
#include <optional>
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

// The operations of a batch, with no two that affect the same key. It copies
// the batch only if that is needed, and otherwise borrows it.
class DisjointOps {
 public:
  explicit DisjointOps(const WriteBatch& batch)
      : copy_(MayOverlap(batch) ? std::optional(batch.WithoutOverlaps())
                                : std::nullopt),
        batch_(batch) {}

  std::string_view ops() const { return BatchOps::Of(copy_ ? *copy_ : batch_); }
  // The parts into which a deleted range is split count as one operation.
  size_t count() const {
    return copy_ ? std::min(copy_->size(), batch_.size()) : batch_.size();
  }

 private:
  const std::optional<WriteBatch> copy_;
  const WriteBatch& batch_;
};

// The operations as they are, in a transaction that borrows them.
inline TxnRequest TxnOf(std::string_view ops) {
  TxnRequest txn;
  for (engine::PlainOp op; engine::ConsumeOp(&ops, &op);) {
    txn.success.push_back(op.request());
  }
  return txn;
}

}  // namespace strata::api
