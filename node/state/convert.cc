#include "node/state/convert.h"

#include "engine/store/own_compares.h"
#include "engine/store/ttl.h"

namespace strata::node {
namespace {

// The enums have etcd's numbers.
static_assert(static_cast<int>(SortOrder::kDescend) ==
              etcdserverpb::RangeRequest::DESCEND);
static_assert(static_cast<int>(SortTarget::kValue) ==
              etcdserverpb::RangeRequest::VALUE);
static_assert(static_cast<int>(CompareResult::kNotEqual) ==
              etcdserverpb::Compare::NOT_EQUAL);
static_assert(static_cast<int>(CompareTarget::kLease) ==
              etcdserverpb::Compare::LEASE);

Compare ToCompare(const etcdserverpb::Compare& compare) {
  Compare result;
  result.range = {compare.key(), compare.range_end()};
  result.result = static_cast<CompareResult>(compare.result());
  result.target = static_cast<CompareTarget>(compare.target());
  switch (result.target) {
    case CompareTarget::kVersion:
      result.number = compare.version();
      break;
    case CompareTarget::kCreate:
      result.number = compare.create_revision();
      break;
    case CompareTarget::kMod:
      result.number = compare.mod_revision();
      break;
    case CompareTarget::kValue:
      result.value = compare.value();
      break;
    case CompareTarget::kLease:
      result.number = compare.lease();
      break;
  }
  return result;
}

void AppendOps(
    const google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>& ops,
    std::vector<Op>* out) {
  out->reserve(ops.size());
  for (const etcdserverpb::RequestOp& op : ops) {
    switch (op.request_case()) {
      case etcdserverpb::RequestOp::kRequestRange:
        out->emplace_back(FromProto(op.request_range()));
        break;
      case etcdserverpb::RequestOp::kRequestPut:
        out->emplace_back(FromProto(op.request_put()));
        break;
      case etcdserverpb::RequestOp::kRequestDeleteRange:
        out->emplace_back(FromProto(op.request_delete_range()));
        break;
      case etcdserverpb::RequestOp::kRequestTxn:
        out->emplace_back(
            std::make_unique<TxnRequest>(FromProto(op.request_txn())));
        break;
      case etcdserverpb::RequestOp::REQUEST_NOT_SET:
        break;  // etcd ignores an empty operation
    }
  }
}

void ToProto(const Compare& compare, etcdserverpb::Compare* message) {
  message->set_key(std::string(compare.range.key));
  message->set_range_end(std::string(compare.range.end));
  message->set_result(
      static_cast<etcdserverpb::Compare::CompareResult>(compare.result));
  message->set_target(
      static_cast<etcdserverpb::Compare::CompareTarget>(compare.target));
  if (engine::IsOwnTarget(compare.target))
    message->set_mod_revision(compare.number);
  switch (compare.target) {
    case CompareTarget::kVersion:
      message->set_version(compare.number);
      break;
    case CompareTarget::kCreate:
      message->set_create_revision(compare.number);
      break;
    case CompareTarget::kMod:
      message->set_mod_revision(compare.number);
      break;
    case CompareTarget::kValue:
      message->set_value(std::string(compare.value));
      break;
    case CompareTarget::kLease:
      message->set_lease(compare.number);
      break;
  }
}

// Stores each kind of operation in its field of a RequestOp.
// Allocates each value itself: if the mutable_ accessor of a oneof runs out of
// memory, it leaves a wild pointer.
struct OpToProto {
  etcdserverpb::RequestOp* op;

  void operator()(const RangeRequest& request) const {
    if (!op->has_request_range()) {
      op->set_allocated_request_range(new etcdserverpb::RangeRequest);
    }
    node::ToProto(request, op->mutable_request_range());
  }
  void operator()(const PutRequest& request) const {
    if (!op->has_request_put()) {
      op->set_allocated_request_put(new etcdserverpb::PutRequest);
    }
    node::ToProto(request, op->mutable_request_put());
  }
  void operator()(const DeleteRangeRequest& request) const {
    if (!op->has_request_delete_range()) {
      op->set_allocated_request_delete_range(
          new etcdserverpb::DeleteRangeRequest);
    }
    node::ToProto(request, op->mutable_request_delete_range());
  }
  void operator()(const std::unique_ptr<TxnRequest>& request) const {
    if (!op->has_request_txn()) {
      op->set_allocated_request_txn(new etcdserverpb::TxnRequest);
    }
    node::ToProto(*request, op->mutable_request_txn());
  }
};

void OverwriteOps(
    const std::vector<Op>& ops,
    google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>* out) {
  const int size = static_cast<int>(ops.size());
  if (out->size() > size) out->DeleteSubrange(size, out->size() - size);
  for (int i = 0; i < size; ++i) {
    std::visit(OpToProto{i < out->size() ? out->Mutable(i) : out->Add()},
               ops[i]);
  }
}

}  // namespace

RangeRequest FromProto(const etcdserverpb::RangeRequest& request) {
  RangeRequest result;
  result.range = {request.key(), request.range_end()};
  result.limit = request.limit();
  result.revision = Revision(request.revision());
  result.sort_order = static_cast<SortOrder>(request.sort_order());
  result.sort_target = static_cast<SortTarget>(request.sort_target());
  result.keys_only = request.keys_only();
  result.count_only = request.count_only();
  result.min_mod_revision = Revision(request.min_mod_revision());
  result.max_mod_revision = Revision(request.max_mod_revision());
  result.min_create_revision = Revision(request.min_create_revision());
  result.max_create_revision = Revision(request.max_create_revision());
  return result;
}

PutRequest FromProto(const etcdserverpb::PutRequest& request) {
  PutRequest result;
  result.key = request.key();
  result.value = request.value();
  result.lease = LeaseId(request.lease());
  result.prev_kv = request.prev_kv();
  result.ignore_value = request.ignore_value();
  result.ignore_lease = request.ignore_lease();
  if (request.strata_ttl() != 0) result.ttl = Duration(request.strata_ttl());
  return result;
}

DeleteRangeRequest FromProto(const etcdserverpb::DeleteRangeRequest& request) {
  DeleteRangeRequest result;
  result.range = {request.key(), request.range_end()};
  result.prev_kv = request.prev_kv();
  return result;
}

TxnRequest FromProto(const etcdserverpb::TxnRequest& request) {
  TxnRequest result;
  result.compare.reserve(request.compare_size());
  for (const etcdserverpb::Compare& compare : request.compare()) {
    result.compare.push_back(ToCompare(compare));
  }
  AppendOps(request.success(), &result.success);
  AppendOps(request.failure(), &result.failure);
  return result;
}

void ToProto(const RangeRequest& request, etcdserverpb::RangeRequest* message) {
  message->mutable_key()->assign(request.range.key);
  message->mutable_range_end()->assign(request.range.end);
  message->set_limit(request.limit);
  message->set_revision(request.revision.value());
  message->set_sort_order(
      static_cast<etcdserverpb::RangeRequest::SortOrder>(request.sort_order));
  message->set_sort_target(
      static_cast<etcdserverpb::RangeRequest::SortTarget>(request.sort_target));
  message->set_keys_only(request.keys_only);
  message->set_count_only(request.count_only);
  message->set_min_mod_revision(request.min_mod_revision.value());
  message->set_max_mod_revision(request.max_mod_revision.value());
  message->set_min_create_revision(request.min_create_revision.value());
  message->set_max_create_revision(request.max_create_revision.value());
}

void ToProto(const PutRequest& request, etcdserverpb::PutRequest* message) {
  message->mutable_key()->assign(request.key);
  message->mutable_value()->assign(request.value);
  message->set_lease(request.lease.value());
  message->set_prev_kv(request.prev_kv);
  message->set_ignore_value(request.ignore_value);
  message->set_ignore_lease(request.ignore_lease);
  message->set_strata_ttl(engine::EncodeTtl(request.ttl));
}

void ToProto(const DeleteRangeRequest& request,
             etcdserverpb::DeleteRangeRequest* message) {
  message->mutable_key()->assign(request.range.key);
  message->mutable_range_end()->assign(request.range.end);
  message->set_prev_kv(request.prev_kv);
}

void ToProto(const TxnRequest& request, etcdserverpb::TxnRequest* message) {
  message->clear_compare();
  for (const Compare& compare : request.compare) {
    ToProto(compare, message->add_compare());
  }
  OverwriteOps(request.success, message->mutable_success());
  OverwriteOps(request.failure, message->mutable_failure());
}

}  // namespace strata::node
