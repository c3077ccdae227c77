#ifndef STRATA_RPC_API_READ_TXN_H_
#define STRATA_RPC_API_READ_TXN_H_

#include "base/status.h"
#include "engine/requests.h"
#include "engine/store/store.h"
#include "rpc/proto/rpc.pb.h"

namespace strata {

// Whether `txn` has only ranges at the top level, which is etcd's definition.
// Such a transaction does not go through the log.
bool IsReadOnly(const etcdserverpb::TxnRequest& txn);
// Whether all ranges of `txn` may be served from this member's local state.
bool IsSerializable(const etcdserverpb::TxnRequest& txn);

// Runs a transaction of ranges at a single revision, which the result reports.
// REQUIRES: IsReadOnly holds for the message that `txn` was converted from.
StatusOr<TxnResult> ReadTxn(const Store& store, const TxnRequest& txn);

}  // namespace strata

#endif  // STRATA_RPC_API_READ_TXN_H_
