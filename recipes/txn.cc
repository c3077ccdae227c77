#include "strata/txn.h"

#include <utility>
#include <variant>

#include "base/status.h"

namespace strata {

Condition::Condition(const Compare& compare)
    : compare_(compare),
      keys_(KeysBetween(compare.range.key, compare.range.end)),
      value_(compare.value) {}

Compare Condition::compare() const {
  Compare compare = compare_;
  compare.range = keys_.range();
  compare.value = value_;
  return compare;
}

Looked<int64_t> Version(Keys keys) {
  return {std::move(keys), CompareTarget::kVersion};
}
Looked<Revision> CreateRevision(Keys keys) {
  return {std::move(keys), CompareTarget::kCreate};
}
Looked<Revision> ModRevision(Keys keys) {
  return {std::move(keys), CompareTarget::kMod};
}
Looked<std::string_view> Value(Keys keys) {
  return {std::move(keys), CompareTarget::kValue};
}
Looked<LeaseId> Lease(Keys keys) {
  return {std::move(keys), CompareTarget::kLease};
}
Looked<int64_t> Version(std::string_view key) { return Version(OneKey(key)); }
Looked<Revision> CreateRevision(std::string_view key) {
  return CreateRevision(OneKey(key));
}
Looked<Revision> ModRevision(std::string_view key) {
  return ModRevision(OneKey(key));
}
Looked<std::string_view> Value(std::string_view key) {
  return Value(OneKey(key));
}
Looked<LeaseId> Lease(std::string_view key) { return Lease(OneKey(key)); }

Action::Action(const RangeRequest& request)
    : request_(request),
      keys_(KeysBetween(request.range.key, request.range.end)) {}
Action::Action(const PutRequest& request)
    : request_(request), keys_(OneKey(request.key)), value_(request.value) {}
Action::Action(const DeleteRangeRequest& request)
    : request_(request),
      keys_(KeysBetween(request.range.key, request.range.end)) {}
Action::Action(Txn txn)
    : nested_(std::make_shared<const Txn>(std::move(txn))) {}

Op Action::op() const {
  if (nested_ != nullptr) {
    return std::make_unique<TxnRequest>(nested_->request());
  }
  if (const auto* put = std::get_if<PutRequest>(&request_)) {
    PutRequest request = *put;
    request.key = keys_.key;
    request.value = value_;
    return request;
  }
  if (const auto* gone = std::get_if<DeleteRangeRequest>(&request_)) {
    DeleteRangeRequest request = *gone;
    request.range = keys_.range();
    return request;
  }
  RangeRequest request = std::get<RangeRequest>(request_);
  request.range = keys_.range();
  return request;
}

Action Get(std::string_view key) { return Get(OneKey(key)); }
Action Get(const Keys& keys) {
  return Get(RangeRequest{.range = keys.range()});
}
Action Get(const RangeRequest& request) { return Action(request); }
Action Put(std::string_view key, std::string_view value, LeaseId lease) {
  return Put(PutRequest{.key = key, .value = value, .lease = lease});
}
Action Put(const PutRequest& request) { return Action(request); }
Action Delete(std::string_view key) { return Delete(OneKey(key)); }
Action Delete(const Keys& keys) {
  return Delete(DeleteRangeRequest{.range = keys.range()});
}
Action Delete(const DeleteRangeRequest& request) { return Action(request); }

std::optional<Record> TxnAnswer::record(size_t action) const {
  if (action >= actions.size() || actions[action].records.empty()) return {};
  return actions[action].records.front();
}

TxnRequest Txn::request() const {
  TxnRequest request;
  for (const Condition& each : conditions_) {
    request.compare.push_back(each.compare());
  }
  for (const Action& each : success_) request.success.push_back(each.op());
  for (const Action& each : failure_) request.failure.push_back(each.op());
  return request;
}

StatusOr<TxnAnswer> Txn::Commit(Db* db) const {
  if (db == nullptr) return InvalidArgumentError("the Db is null");
  ASSIGN_OR_RETURN(const TxnResult result, db->Txn(request()));
  return Decode(result);
}

namespace {

// Converts the result of each kind of operation.
struct ToAnswer {
  StatusOr<ActionAnswer> operator()(const RangeResult& result) const {
    ASSIGN_OR_RETURN(std::vector<Record> records, Decode(result));
    return ActionAnswer{.records = std::move(records),
                        .count = result.count,
                        .more = result.more};
  }
  StatusOr<ActionAnswer> operator()(const PutResult& result) const {
    ASSIGN_OR_RETURN(std::vector<Record> records, Decode(result.prev));
    return ActionAnswer{.records = std::move(records)};
  }
  StatusOr<ActionAnswer> operator()(const DeleteRangeResult& result) const {
    ASSIGN_OR_RETURN(std::vector<Record> records, Decode(result.prev));
    return ActionAnswer{.records = std::move(records), .count = result.deleted};
  }
  StatusOr<ActionAnswer> operator()(
      const std::unique_ptr<TxnResult>& result) const {
    ASSIGN_OR_RETURN(TxnAnswer answer, Decode(*result));
    return ActionAnswer{
        .nested = std::make_shared<const TxnAnswer>(std::move(answer))};
  }
};

}  // namespace

StatusOr<TxnAnswer> Decode(const TxnResult& result) {
  TxnAnswer answer{.succeeded = result.succeeded, .revision = result.revision};
  for (const OpResult& each : result.responses) {
    ASSIGN_OR_RETURN(ActionAnswer action, std::visit(ToAnswer(), each));
    answer.actions.push_back(std::move(action));
  }
  return answer;
}

StatusOr<Revision> Update(Db* db, std::string_view key, const Edit& edit,
                          int attempts_max) {
  if (db == nullptr || edit == nullptr) {
    return InvalidArgumentError("Update needs a Db and an edit function");
  }
  return db->Update(key, edit, attempts_max);
}

}  // namespace strata
