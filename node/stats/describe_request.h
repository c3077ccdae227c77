#pragma once

#include <cstdint>
#include <string>

#include "node/proto/raft_internal.pb.h"
#include "node/proto/rpc.pb.h"

namespace strata::node {

// Describes a request in one short log line, much as etcd prints it. Values are
// shown only by their length.
std::string DescribeRequest(const etcdserverpb::InternalRaftRequest& request);
// For a transaction whose operations are not in `request`.
std::string DescribeBatch(const etcdserverpb::InternalRaftRequest& request,
                          uint64_t operations);
std::string DescribeRange(const etcdserverpb::RangeRequest& request);

}  // namespace strata::node
