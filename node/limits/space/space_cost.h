#pragma once

#include <cstdint>

#include "node/proto/raft_internal.pb.h"
#include "raft/types.h"

namespace strata::node {

// An upper estimate of the disk space that a request of `encoded_bytes` needs:
// in the log, in the database, and for deleting its keys later. 0 for a request
// that stores no key or lease, which the reserve pays for.
int64_t SpaceCost(const etcdserverpb::InternalRaftRequest& request,
                  uint64_t encoded_bytes);
// The same for a request that stores `records` keys or leases.
int64_t SpaceCost(int64_t records, uint64_t encoded_bytes);

// A log entry's effect on disk space. An entry without a request has none.
struct EntryEffect {
  int64_t cost = 0;  // see SpaceCost
  bool compacts = false;
};
EntryEffect EffectOf(const raft::Entry& entry);

// The part of SpaceCost that is known without decoding the request.
constexpr int64_t CostOfBytes(uint64_t encoded_bytes) {
  return static_cast<int64_t>(encoded_bytes) * 5 / 2;
}
// The most encoded bytes that a request with this cost has.
constexpr int64_t BytesOfCost(int64_t cost) { return cost * 2 / 5; }

}  // namespace strata::node
