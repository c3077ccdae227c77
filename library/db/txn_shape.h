#pragma once

#include <memory>
#include <variant>

#include "base/status.h"
#include "engine/requests.h"

namespace strata {

// Refuses a transaction that cannot even be encoded: one with a null nested
// transaction, or nested so deeply that recursion could overflow the stack. The
// store's own limits, which are lower, are checked after encoding.
inline Status CheckTxnShape(const TxnRequest& request, int depth = 0) {
  constexpr int kEncodedDepthMax = 256;
  if (depth > kEncodedDepthMax) {
    return InvalidArgumentError(
               "etcdserver: too many operations in txn request")
        .WithReason(Reason::kTooManyOps);
  }
  for (const auto* branch : {&request.success, &request.failure}) {
    for (const Op& op : *branch) {
      const auto* nested = std::get_if<std::unique_ptr<TxnRequest>>(&op);
      if (nested == nullptr) continue;
      if (*nested == nullptr) {
        return InvalidArgumentError("a nested transaction is null");
      }
      RETURN_IF_ERROR(CheckTxnShape(**nested, depth + 1));
    }
  }
  return Status::Ok();
}

}  // namespace strata
