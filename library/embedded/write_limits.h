#pragma once

#include "base/status.h"
#include "node/proto/raft_internal.pb.h"
#include "strata/options.h"

namespace strata::embed {

// If `error` is etcd's error for an exceeded limit, adds a hint that names the
// limit and the option that sets it. Returns any other error unchanged.
Status NameLimit(const Status& error,
                 const etcdserverpb::InternalRaftRequest& request,
                 const DbOptions& options);

}  // namespace strata::embed
