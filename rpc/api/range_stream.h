#ifndef STRATA_RPC_API_RANGE_STREAM_H_
#define STRATA_RPC_API_RANGE_STREAM_H_

#include "base/loop.h"
#include "rpc/api/stream.h"
#include "server/node/node.h"

namespace strata {

// KV.RangeStream, as in etcd 3.7: sends a range in pieces, all at the revision
// of the first. Each is read on `worker` once the client has taken the earlier
// ones, so a stalled client costs a cursor and one piece. Merged, the pieces
// equal the response of Range: all carry key-values, and the last adds the
// header, the count and whether the limit left keys out.
//
// A range that is not in key order would have to be read whole first, so it
// fails with Unimplemented and the client must use Range. A compaction past the
// stream's revision ends the stream with OutOfRange.
StreamMethod RangeStreamMethod(Node* node, Loop* worker);

}  // namespace strata

#endif  // STRATA_RPC_API_RANGE_STREAM_H_
