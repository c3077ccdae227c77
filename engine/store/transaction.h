#pragma once

#include <cstddef>
#include <set>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/requests.h"
#include "engine/store/applied_state.h"
#include "engine/store/compare_sweep.h"

namespace strata::engine {

// Runs a transaction in three steps, as etcd does: the state before it decides
// the branch of each (nested) transaction; then every operation that could fail
// is checked; then the operations run, seeing each other's changes.
//
// Used by the apply thread, once. Its changes are part of the open entry: all
// of them survive a crash, or none.
class Transaction {
 public:
  // Both arguments must outlive this object.
  Transaction(const TxnRequest& request, AppliedState* state)
      : request_(request), state_(state) {}

  // See Store::Txn. A refused transaction changes nothing.
  StatusOr<TxnResult> Run();

 private:
  using OpCheck = Status (Transaction::*)(const Op& op);

  StatusOr<bool> Holds(const Compare& compare);
  StatusOr<bool> HoldsForKey(const Compare& compare);
  StatusOr<bool> HoldsForRange(const Compare& compare);
  Status ChoosePath(const TxnRequest& txn);
  // The operations of the branch that the next transaction on the path takes.
  const std::vector<Op>& NextBranch(const TxnRequest& txn);
  // Runs `check` on every operation on the path.
  Status CheckAll(const TxnRequest& txn, OpCheck check);
  Status CheckPut(const Op& op);
  Status CheckRange(const Op& op);
  Status CheckKept(const Op& op);
  StatusOr<TxnResult> Apply(const TxnRequest& txn);
  StatusOr<OpResult> ApplyOp(const Op& op);

  const TxnRequest& request_;
  AppliedState* const state_;
  // The branches, in the order in which the transactions are met on the way;
  // true: `success`. at_ walks it.
  std::vector<bool> path_;
  size_t at_ = 0;
  // The keys whose value or lease a put keeps. CheckPut collects them, and
  // CheckKept then follows which of them exist after each operation.
  std::set<std::string_view> needed_;
  int long_reads_ = 0;    // by compares
  CompareResults swept_;  // see Holds
};

}  // namespace strata::engine
