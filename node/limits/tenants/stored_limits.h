#pragma once

#include "base/status.h"
#include "engine/store/store.h"
#include "node/limits/tenants/limit.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::node {

// The log entry for `change`. To etcd and older releases it lists the alarms.
etcdserverpb::InternalRaftRequest LimitRequest(const LimitChange& change);

inline bool ChangesLimits(const etcdserverpb::InternalRaftRequest& request) {
  return request.has_alarm() && !request.header().limit_change().empty();
}
// Whether the request has an engine::keep::KeepChange, which travels in the
// same way. That of a purge comes with a compaction.
inline bool ChangesKept(const etcdserverpb::InternalRaftRequest& request) {
  return !request.header().keep_change().empty();
}

// Stores the entry's change, and returns all limits. A change that fails has no
// effect. On the apply thread. REQUIRES: ChangesLimits(request)
StatusOr<Limits> ApplyLimitChange(
    const etcdserverpb::InternalRaftRequest& request, engine::Store* store);

StatusOr<Limits> ReadLimits(const engine::Store& store);

}  // namespace strata::node
