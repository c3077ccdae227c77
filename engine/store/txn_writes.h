#pragma once

#include <algorithm>
#include <memory>
#include <variant>

#include "strata/requests.h"

namespace strata::engine {

// Whether either branch writes, at any depth.
inline bool HasWrite(const TxnRequest& request) {
  const auto writes = [](const Op& op) {
    const auto* nested = std::get_if<std::unique_ptr<TxnRequest>>(&op);
    return nested != nullptr ? HasWrite(**nested)
                             : !std::holds_alternative<RangeRequest>(op);
  };
  return std::ranges::any_of(request.success, writes) ||
         std::ranges::any_of(request.failure, writes);
}

// Whether it has made a revision.
inline bool HasChanged(const TxnResult& result) {
  return std::ranges::any_of(result.responses, [](const OpResult& op) {
    if (const auto* nested = std::get_if<std::unique_ptr<TxnResult>>(&op))
      return HasChanged(**nested);
    const auto* const erased = std::get_if<DeleteRangeResult>(&op);
    return erased != nullptr ? erased->deleted > 0
                             : std::holds_alternative<PutResult>(op);
  });
}

}  // namespace strata::engine
