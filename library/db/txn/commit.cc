#include "library/db/txn/commit.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <utility>
#include <vector>

#include "base/format.h"
#include "engine/store/txn_writes.h"

namespace strata::api {
namespace {

// Each nested Txn may have as many operations as its parent has left.
void NestOperations(TxnRequest* txn) {
  std::vector<Op> ops = std::exchange(txn->success, {});
  const size_t groups =
      std::max(txn->compare.size(),
               static_cast<size_t>(std::sqrt(static_cast<double>(ops.size()))));
  const size_t group_size = (ops.size() + groups - 1) / groups;
  for (size_t i = 0; i < ops.size(); ++i) {
    if (i % group_size == 0) {
      txn->success.emplace_back(std::make_unique<TxnRequest>());
    }
    std::get<std::unique_ptr<TxnRequest>>(txn->success.back())
        ->success.push_back(std::move(ops[i]));
  }
}

StatusOr<TxnResult> SendAttempt(Db* db, Attempt* attempt) {
  TxnRequest txn = attempt->Request();
  const size_t writes = attempt->write_count();
  StatusOr<TxnResult> result = db->Txn(txn);
  // The parts into which a deleted range was split count as one write.
  if (result.status().reason() == Reason::kTooManyOps &&
      txn.success.size() > writes && AllowsOperations(db, writes)) {
    NestOperations(&txn);
    result = db->Txn(txn);
  }
  if (result.status().reason() != Reason::kTooManyOps) return result;
  return result.status().WithHint(
      Format("the transaction has {} reads, including the keys in its ranges, "
             "and {} writes, and max_txn_ops limits each (a server's default "
             "is 128); use smaller transactions, or raise that limit",
             txn.compare.size(), writes));
}

// A Txn of its own: a nested one would count toward the limit on operations.
Status CheckRequirements(Db* db, const Attempt& attempt) {
  TxnRequest check;
  check.compare = attempt.Requirements();
  if (check.compare.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const TxnResult result, db->Txn(check));
  if (result.succeeded) return Status::Ok();
  return RequirementFailedError();
}

}  // namespace

// Only the store knows its limit. It checks that before any permission.
bool AllowsOperations(Db* db, size_t count) {
  TxnRequest probe;
  probe.compare.assign(count, Compare{.range = {.key = kZeroKey}});
  return db->Txn(probe).status().reason() != Reason::kTooManyOps;
}

StatusOr<std::optional<WriteResult>> CommitAttempt(Db* db, Attempt* attempt) {
  ASSIGN_OR_RETURN(const TxnResult result, SendAttempt(db, attempt));
  if (result.succeeded)
    return std::optional(
        WriteResult{result.revision, !engine::HasChanged(result)});
  RETURN_IF_ERROR(CheckRequirements(db, *attempt));
  return std::optional<WriteResult>();
}

}  // namespace strata::api
