#include "library/db/undo/limits.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/etcd_errors.h"
#include "engine/store/own_compares.h"
#include "library/db/txn/commit.h"

namespace strata::undo {

// In protobuf, a put has four fields with a tag and a length each: the
// operation, the put within it, the key and the value. A lease takes up to 11
// more bytes, and a TTL up to 12.
void TxnSize::AddWrite(const ChangeView& change) {
  const uint64_t fields = change.key.size() + change.value.size() +
                          (change.lease != 0 ? 11 : 0) +
                          (change.deadline != 0 ? 12 : 0);
  ++writes;
  bytes += fields + 4 * (1 + VarintSize(fields + 16));
}

void TxnSize::AddCompare(const KeyRange& keys) {
  ++compares;
  bytes += keys.key.size() + (keys.single() ? 16 : 32 + keys.end.size());
}

StatusOr<bool> ProbeLimits(Db* db, std::string_view key, const TxnSize& size,
                           std::span<const Compare> guards) {
  const size_t ops = std::max(size.writes, size.compares);
  TxnRequest probe;
  probe.compare = {engine::AtLeast(engine::kMaxOpsTarget, {.key = key},
                                   static_cast<int64_t>(ops)),
                   engine::AtLeast(engine::kMaxBytesTarget, {.key = key},
                                   static_cast<int64_t>(size.bytes))};
  probe.compare.insert(probe.compare.end(), guards.begin(), guards.end());
  ASSIGN_OR_RETURN(const TxnResult answer, db->Txn(probe));
  if (answer.succeeded) return true;
  if (size.bytes > size.assumed_bytes_max)
    return EtcdError(Reason::kRequestTooLarge);
  if (!api::AllowsOperations(db, ops)) return EtcdError(Reason::kTooManyOps);
  return false;
}

}  // namespace strata::undo
