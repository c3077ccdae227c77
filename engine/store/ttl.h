#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <variant>

#include "base/status.h"
#include "engine/requests.h"

// PutRequest::ttl in requests and on the wire.
namespace strata::engine {

// The field strata_ttl of etcd's PutRequest.
inline constexpr uint32_t kTtlField = 9020;

// That field's value. 0 means none there, so a TTL of zero becomes -1.
inline int64_t EncodeTtl(std::optional<Duration> ttl) {
  if (!ttl.has_value()) return 0;
  return *ttl == Duration::zero() ? -1 : ttl->count();
}

inline bool IsValidTtl(Duration ttl) {
  return ttl > Duration::zero() && ttl <= kTtlMax;
}

inline Status InvalidTtlError() {
  return InvalidArgumentError(
      "the TTL of a put must be more than zero and at most 100 years; for a "
      "key that does not expire, give none");
}

// Whether a put in any branch has a TTL. REQUIRES: no transaction is null
inline bool HasTtl(const TxnRequest& txn) {
  const auto has_ttl = [](const Op& op) {
    if (const auto* put = std::get_if<PutRequest>(&op)) {
      return put->ttl.has_value();
    }
    const auto* nested = std::get_if<std::unique_ptr<TxnRequest>>(&op);
    return nested != nullptr && HasTtl(**nested);
  };
  return std::ranges::any_of(txn.success, has_ttl) ||
         std::ranges::any_of(txn.failure, has_ttl);
}

}  // namespace strata::engine
