#ifndef STRATA_SERVER_STATE_QUOTA_H_
#define STRATA_SERVER_STATE_QUOTA_H_

#include <cstdint>

#include "base/status.h"
#include "rpc/proto/raft_internal.pb.h"

namespace strata {

// etcd's default quota, used when --quota-backend-bytes is 0.
inline constexpr int64_t kDefaultQuotaBytes = int64_t{2} << 30;

// The bytes by which a request may make the data grow, as etcd counts them; 0
// for a request that adds nothing. Puts in nested transactions are not counted.
uint64_t QuotaCost(const etcdserverpb::InternalRaftRequest& request);

// While the alarm NOSPACE is raised: refuses a request that has such a cost.
Status CheckWithoutSpace(const etcdserverpb::InternalRaftRequest& request);

}  // namespace strata

#endif  // STRATA_SERVER_STATE_QUOTA_H_
