#ifndef STRATA_ENGINE_TXN_WRITES_H_
#define STRATA_ENGINE_TXN_WRITES_H_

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

}  // namespace strata::engine

#endif  // STRATA_ENGINE_TXN_WRITES_H_
