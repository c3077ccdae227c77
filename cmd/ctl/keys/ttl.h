#pragma once

#include "base/status.h"
#include "cmd/ctl/command.h"
#include "node/proto/rpc.pb.h"

// Writes whose puts may have a TTL. Those go to Strata's own service, because
// etcd's would ignore the TTL. A server without it returns Unimplemented.
namespace strata::ctl {

StatusOr<etcdserverpb::PutResponse> CallPut(
    Context& context, const etcdserverpb::PutRequest& request);
// REQUIRES: it has no nested transaction.
StatusOr<etcdserverpb::TxnResponse> CallTxn(
    Context& context, const etcdserverpb::TxnRequest& request);

}  // namespace strata::ctl
