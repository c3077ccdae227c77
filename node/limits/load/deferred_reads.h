#pragma once

#include <memory>
#include <utility>

#include "engine/requests.h"

// Applying a write does only what changes the store or decides the outcome.
// Its ranges and previous key-values are read by the member whose client waits
// for them: single keys while it applies, the others afterwards (TxnReads).
namespace strata::engine {
class PinnedReader;  // engine/store/pinned_reader.h
}  // namespace strata::engine

namespace strata::node {

// The result of a transaction or delete, without its deferred reads.
struct DeferredResult {
  TxnResult result;
  // Taken just before the write; shared because results pass through callbacks.
  std::shared_ptr<const engine::PinnedReader> reader;
};

// Whether a write's read of `range` is left until after it is applied.
inline bool IsDeferred(const KeyRange& range) { return !range.single(); }

// Whether a range, in any branch, names a revision.
bool NamesRevision(const TxnRequest& txn);

enum class Waiter { kNone, kClient };

// Removes the reads that apply does not do. The transaction still makes the
// same changes and fails with the same errors. Returns whether there are
// deferred reads for a waiting client.
bool RemoveReads(Waiter waiter, TxnRequest* txn);

// A transaction of one operation, and its result.
inline TxnRequest AsTxn(Op op) {
  TxnRequest txn;
  txn.success.push_back(std::move(op));
  return txn;
}
inline TxnResult AsTxnResult(OpResult response) {
  TxnResult result;
  result.succeeded = true;
  result.responses.push_back(std::move(response));
  return result;
}

}  // namespace strata::node
