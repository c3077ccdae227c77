#pragma once

#include <memory>

#include "base/loop.h"
#include "node/limits/load/read_pool.h"
#include "node/node.h"
#include "rpc/api/stream.h"

namespace strata::rpc {

// KV.RangeStream, as in etcd 3.7: sends a range in pieces, all at the revision
// of the first. Each is read on `pool` once the stream's queue has
// space, so a stalled client costs a cursor and that queue. Merged, the pieces
// equal the response of Range: all carry key-values, and the last adds the
// header, the count and whether the limit left keys out.
//
// As in etcd, a sort order other than ascending keys fails with Unimplemented,
// but a sort target without an order is accepted. Such a stream first lists and
// sorts its keys, within the call's budget.
//
// A compaction does not end the stream. If one passes its revision, the stream
// lists its remaining keys, within the call's budget, so that the compaction
// need not wait for the client. `timer` looks for that while the client pauses.
StreamMethod RangeStreamMethod(node::Node* node,
                               std::shared_ptr<node::ReadPool> pool,
                               Loop* timer);

}  // namespace strata::rpc
