#pragma once

#include <cstdint>

#include "base/status.h"
#include "node/proto/rpc.pb.h"

// The checks that etcd makes before it proposes a request, in etcd's order and
// with its errors. They depend only on the message. Later, the store checks
// that a revision exists, and the node that the request is not too large.
namespace strata::node {

// An unknown sort order or target is refused at every level, as from etcd 3.5.x
// on (3.4 ignores the one and crashes on the other).
Status CheckRange(const etcdserverpb::RangeRequest& request);
Status CheckPut(const etcdserverpb::PutRequest& request);
Status CheckDeleteRange(const etcdserverpb::DeleteRangeRequest& request);

// `max_ops` limits the compares and each branch of a transaction. The limit for
// nested transactions is `max_ops` minus the largest of the three. A branch,
// including its nested transactions, must not put a key twice, nor put and
// delete it; but the two branches of a nested transaction exclude each other.
//
// etcd's own blind spot is kept, as members must agree: a delete that extends
// to the end of the key space (range_end "\0") is never found to overlap. Only
// a later put that needs the deleted key is refused, because it crashes etcd
// members.
Status CheckTxn(const etcdserverpb::TxnRequest& request, int64_t max_ops);

// Transactions nest at most this deep, so that the protobuf library (100
// messages deep) can read them back from the log. etcd has no such bound but
// `max_ops`, which allows 127; deeper ones are "too many operations".
inline constexpr int kMaxTxnDepth = 48;

}  // namespace strata::node
