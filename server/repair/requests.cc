#include "server/repair/requests.h"

namespace strata::server::repair {

KeyWrites::KeyWrites(const etcdserverpb::InternalRaftRequest& request)
    : any(request.has_delete_range()) {
  if (request.has_put()) Add(request.put());
  if (request.has_txn()) Add(request.txn());
}

void KeyWrites::Add(const etcdserverpb::PutRequest& put) {
  any = true;
  puts.push_back(&put);
  reads_keys |= put.ignore_value() || put.ignore_lease();
  needs_lease |= put.lease() != 0;
}

void KeyWrites::Add(const etcdserverpb::TxnRequest& txn) {
  for (const auto& compare : txn.compare()) compares.push_back(&compare);
  reads_keys |= !compares.empty();
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_put()) Add(op.request_put());
      if (op.has_request_txn()) Add(op.request_txn());
      any |= op.has_request_delete_range();
      reads_keys |= op.request_range().revision() > 0;
    }
  }
}

}  // namespace strata::server::repair
