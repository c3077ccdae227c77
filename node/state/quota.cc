#include "node/state/quota.h"

#include <algorithm>

namespace strata::node {
namespace {

constexpr uint64_t kLeaseCost = 64;

using Ops = google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>;

uint64_t PutCost(const etcdserverpb::PutRequest& put) {
  return kPutOverhead + put.key().size() + put.value().size();
}

uint64_t TxnCost(const etcdserverpb::TxnRequest& txn);

uint64_t BranchCost(const Ops& ops) {
  uint64_t cost = 0;
  for (const etcdserverpb::RequestOp& op : ops) {
    if (op.has_request_put()) cost += PutCost(op.request_put());
    if (op.has_request_txn()) cost += TxnCost(op.request_txn());
  }
  return cost;
}

uint64_t TxnCost(const etcdserverpb::TxnRequest& txn) {
  return std::max(BranchCost(txn.success()), BranchCost(txn.failure()));
}

bool HasPut(const Ops& ops) {
  return std::ranges::any_of(ops, &etcdserverpb::RequestOp::has_request_put);
}

}  // namespace

uint64_t QuotaCost(const etcdserverpb::InternalRaftRequest& request) {
  if (request.has_put()) return PutCost(request.put());
  if (request.has_lease_grant()) return kLeaseCost;
  if (request.has_txn()) return TxnCost(request.txn());
  return 0;
}

bool HasOnlyNestedPuts(const etcdserverpb::InternalRaftRequest& request) {
  const etcdserverpb::TxnRequest& txn = request.txn();
  return !HasPut(txn.success()) && !HasPut(txn.failure()) && TxnCost(txn) > 0;
}

}  // namespace strata::node
