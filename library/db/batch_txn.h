#pragma once

#include "strata/requests.h"
#include "strata/write_batch.h"

namespace strata::api {

// The operations of `batch`, as they are, in a transaction that borrows them.
inline TxnRequest TxnOf(const WriteBatch& batch) {
  TxnRequest txn;
  txn.success.reserve(batch.size());
  batch.ForEach([&](const WriteBatch::Operation& op) {
    if (op.kind == WriteBatch::Kind::kPut) {
      txn.success.emplace_back(PutRequest{
          .key = op.key, .value = op.value, .lease = op.lease, .ttl = op.ttl});
    } else {
      txn.success.emplace_back(DeleteRangeRequest{.range = {op.key, op.end}});
    }
  });
  return txn;
}

}  // namespace strata::api
