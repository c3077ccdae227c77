#pragma once

#include "base/logger.h"
#include "base/loop.h"
#include "node/node.h"
#include "rpc/api/stream.h"

namespace strata::rpc {

// Maintenance.Snapshot, for `etcdctl snapshot save`: sends the store as a bbolt
// file in pieces, then its SHA-256. Writes continue meanwhile. The store is
// read on `copier`, which waits for the client, so snapshots run one at a time.
// The call fails if the client reads nothing for a minute. The pointers
// outlive the method.
//
// etcd sends what the member has. If `linearizable`, the snapshot has every
// acknowledged write, or the call fails.
StreamMethod SnapshotMethod(node::Node* node, Loop* copier,
                            bool linearizable = false,
                            Logger* logger = Logger::Null());

}  // namespace strata::rpc
