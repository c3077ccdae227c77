#pragma once

#include <cstdint>

#include "node/proto/raft_internal.pb.h"

namespace strata::node {

// etcd's default quota, used when --quota-backend-bytes is 0.
inline constexpr int64_t kDefaultQuotaBytes = int64_t{2} << 30;
// What a put counts in addition to its key and value.
inline constexpr uint64_t kPutOverhead = 256;

// The bytes by which a request may make the data grow, as etcd counts them; 0
// for a request that adds nothing. A transaction costs as much as its more
// expensive branch, including the transactions nested in that branch.
uint64_t QuotaCost(const etcdserverpb::InternalRaftRequest& request);

// Whether the request is a transaction that has puts, all of them in nested
// transactions. etcd before 3.5.33, 3.6.14 and 3.7.1 gives it no cost.
bool HasOnlyNestedPuts(const etcdserverpb::InternalRaftRequest& request);

}  // namespace strata::node
