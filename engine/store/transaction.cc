#include "engine/store/transaction.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <variant>

#include "engine/errors.h"
#include "engine/key_value.h"
#include "engine/read/range.h"
#include "engine/store/compare.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/txn_writes.h"

namespace strata::engine {
namespace {

// In the units of RangeScan: about as many keys, or kilobytes.
constexpr size_t kShortReadWork = 128;

}  // namespace

StatusOr<TxnResult> Transaction::Run() {
  RETURN_IF_ERROR(ChoosePath(request_));
  // etcd's order: an error in any put is reported before one in any range.
  RETURN_IF_ERROR(CheckAll(request_, &Transaction::CheckPut));
  at_ = 0;
  RETURN_IF_ERROR(CheckAll(request_, &Transaction::CheckRange));
  at_ = 0;
  if (!needed_.empty()) {
    RETURN_IF_ERROR(CheckAll(request_, &Transaction::CheckKept));
  }
  if (HasWrite(request_)) state_->BeginEntry();
  at_ = 0;
  StatusOr<TxnResult> result = Apply(request_);
  if (result.ok()) result->revision = state_->EndChanges();
  return result;
}

// Every member evaluates the compares while all other writes wait. Most read
// little. Once two have read much, one sweep serves all the others, so the cost
// is a few passes over the data, however many compares name it.
StatusOr<bool> Transaction::Holds(const Compare& compare) {
  if (IsReversed(compare.range)) return HoldsForNoKey(compare);
  if (long_reads_ < 2) {
    return compare.range.single() ? HoldsForKey(compare)
                                  : HoldsForRange(compare);
  }
  if (swept_.empty()) {
    ASSIGN_OR_RETURN(swept_, SweepCompares(*state_->keyspace(), request_));
  }
  return swept_.at(&compare);
}

StatusOr<bool> Transaction::HoldsForKey(const Compare& compare) {
  const Keyspace& keyspace = *state_->keyspace();
  ASSIGN_OR_RETURN(
      const RangeResult found,
      ReadRange(keyspace, {.range = compare.range}, keyspace.revision()));
  if (found.kvs.empty()) return HoldsForNoKey(compare);
  const std::string_view row = found.kvs.front();
  if (row.size() / RangeScan::kBytesPerWork > kShortReadWork) ++long_reads_;
  ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(row));
  return HoldsFor(compare, kv);
}

StatusOr<bool> Transaction::HoldsForRange(const Compare& compare) {
  const Keyspace& keyspace = *state_->keyspace();
  CompareScan scan(keyspace, compare, {.current = keyspace.revision()});
  size_t work = SIZE_MAX;
  RETURN_IF_ERROR(scan.Step(&work).status());
  if (SIZE_MAX - work > kShortReadWork) ++long_reads_;
  return scan.holds();
}

Status Transaction::ChoosePath(const TxnRequest& txn) {
  bool succeeded = true;
  for (const Compare& compare : txn.compare) {
    ASSIGN_OR_RETURN(succeeded, Holds(compare));
    if (!succeeded) break;
  }
  path_.push_back(succeeded);
  for (const Op& op : succeeded ? txn.success : txn.failure) {
    if (const auto* nested = std::get_if<std::unique_ptr<TxnRequest>>(&op)) {
      RETURN_IF_ERROR(ChoosePath(**nested));
    }
  }
  return Status::Ok();
}

const std::vector<Op>& Transaction::NextBranch(const TxnRequest& txn) {
  return path_[at_++] ? txn.success : txn.failure;
}

Status Transaction::CheckAll(const TxnRequest& txn, OpCheck check) {
  for (const Op& op : NextBranch(txn)) {
    if (const auto* nested = std::get_if<std::unique_ptr<TxnRequest>>(&op)) {
      RETURN_IF_ERROR(CheckAll(**nested, check));
    } else {
      RETURN_IF_ERROR((this->*check)(op));
    }
  }
  return Status::Ok();
}

// Unlike a range by itself, one in a transaction is refused for a negative
// revision below the compacted one (-1 if there was none).
Status Transaction::CheckRange(const Op& op) {
  const auto* range = std::get_if<RangeRequest>(&op);
  if (range == nullptr || range->revision == Revision(0)) return Status::Ok();
  const Keyspace& keyspace = *state_->keyspace();
  if (range->revision > keyspace.revision()) return errors::FutureRevision();
  if (range->revision < keyspace.compact_revision()) return errors::Compacted();
  return Status::Ok();
}

Status Transaction::CheckPut(const Op& op) {
  const auto* put = std::get_if<PutRequest>(&op);
  if (put == nullptr) return Status::Ok();
  if (put->ignore_value || put->ignore_lease) {
    ASSIGN_OR_RETURN(const RangeResult found,
                     ReadRange(*state_->keyspace(),
                               {.range = {put->key, {}}, .count_only = true},
                               state_->keyspace()->revision()));
    if (found.count == 0) return errors::KeyNotFound();
    needed_.insert(put->key);
  }
  return state_->CheckLease(put->lease);
}

// A put that keeps a key's value or lease needs the key, which an operation
// before it may delete.
Status Transaction::CheckKept(const Op& op) {
  if (const auto* erase = std::get_if<DeleteRangeRequest>(&op)) {
    auto at = needed_.lower_bound(erase->range.key);
    while (at != needed_.end() && erase->range.Contains(*at)) {
      at = needed_.erase(at);
    }
  } else if (const auto* put = std::get_if<PutRequest>(&op)) {
    const bool missing = needed_.insert(put->key).second;
    if (missing && (put->ignore_value || put->ignore_lease)) {
      return errors::KeyNotFound();
    }
  }
  return Status::Ok();
}

StatusOr<TxnResult> Transaction::Apply(const TxnRequest& txn) {
  TxnResult result;
  result.succeeded = path_[at_];
  const std::vector<Op>& ops = NextBranch(txn);
  result.responses.reserve(ops.size());
  for (const Op& op : ops) {
    ASSIGN_OR_RETURN(OpResult response, ApplyOp(op));
    result.responses.push_back(std::move(response));
  }
  return result;
}

StatusOr<OpResult> Transaction::ApplyOp(const Op& op) {
  if (const auto* range = std::get_if<RangeRequest>(&op)) {
    const Keyspace& keyspace = *state_->keyspace();
    keyspace.CountRanges(1);
    ASSIGN_OR_RETURN(RangeResult result,
                     ReadRange(keyspace, *range, state_->ReadRevision()));
    return OpResult(std::move(result));
  }
  if (const auto* put = std::get_if<PutRequest>(&op)) {
    PutResult result;
    RETURN_IF_ERROR(state_->AddPut(*put, &result));
    return OpResult(std::move(result));
  }
  if (const auto* erase = std::get_if<DeleteRangeRequest>(&op)) {
    DeleteRangeResult result;
    RETURN_IF_ERROR(state_->AddDeletes(*erase, &result));
    return OpResult(std::move(result));
  }
  const auto& nested = std::get<std::unique_ptr<TxnRequest>>(op);
  ASSIGN_OR_RETURN(TxnResult result, Apply(*nested));
  return OpResult(std::make_unique<TxnResult>(std::move(result)));
}

}  // namespace strata::engine
