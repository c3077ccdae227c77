#include "node/replication/replicator.h"

#include "node/proto/raft_internal.pb.h"
#include "node/stats/request_times.h"

namespace strata::node {

// A request of etcd's v2 API has its id in a field of its own, as in etcd.
uint64_t Proposal::id() const {
  if (conf_change) return conf_change->id;
  return request->has_v2() ? request->v2().id() : request->header().id();
}

// A request of etcd's v2 API is logged without the InternalRaftRequest around
// it, as etcd 3.4 and 3.5 do.
std::string Proposal::Encode() const {
  return request->has_v2() ? request->v2().SerializeAsString()
                           : request->SerializeAsString();
}

void Proposal::CountTime(bool decided, Time now) const {
  if (times == nullptr || conf_change) return;
  times->AddProposed(*request, decided, now - proposed);
}

}  // namespace strata::node
