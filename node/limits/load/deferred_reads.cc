#include "node/limits/load/deferred_reads.h"

#include <algorithm>
#include <variant>

namespace strata::node {
namespace {

bool RemoveRead(Waiter waiter, Op* op) {
  const bool waits = waiter == Waiter::kClient;
  if (auto* range = std::get_if<RangeRequest>(op)) {
    if (waits && !IsDeferred(range->range)) return false;
    // The revision is still checked. The empty key needs no more than a lookup.
    *range = {.revision = range->revision, .count_only = true};
    return waits;
  }
  if (auto* put = std::get_if<PutRequest>(op)) {
    put->prev_kv = put->prev_kv && waits;
    return false;
  }
  if (auto* erase = std::get_if<DeleteRangeRequest>(op)) {
    if (waits && !IsDeferred(erase->range)) return false;
    return std::exchange(erase->prev_kv, false) && waits;
  }
  return RemoveReads(waiter, std::get<std::unique_ptr<TxnRequest>>(*op).get());
}

}  // namespace

bool NamesRevision(const TxnRequest& txn) {
  const auto names = [](const Op& op) {
    if (const auto* nested = std::get_if<std::unique_ptr<TxnRequest>>(&op)) {
      return NamesRevision(**nested);
    }
    const auto* range = std::get_if<RangeRequest>(&op);
    return range != nullptr && range->revision != Revision(0);
  };
  return std::ranges::any_of(txn.success, names) ||
         std::ranges::any_of(txn.failure, names);
}

bool RemoveReads(Waiter waiter, TxnRequest* txn) {
  bool deferred = false;
  for (Op& op : txn->success) deferred |= RemoveRead(waiter, &op);
  for (Op& op : txn->failure) deferred |= RemoveRead(waiter, &op);
  return deferred;
}

}  // namespace strata::node
