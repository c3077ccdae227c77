#ifndef STRATA_SERVER_REPAIR_REQUESTS_H_
#define STRATA_SERVER_REPAIR_REQUESTS_H_

#include <vector>

#include "proto/raft_internal.pb.h"

namespace strata::server::repair {

// What a logged request may do to keys, in any of its branches. Borrows from
// the request.
struct KeyWrites {
  explicit KeyWrites(const etcdserverpb::InternalRaftRequest& request);

  bool any = false;
  std::vector<const etcdserverpb::PutRequest*> puts;
  std::vector<const etcdserverpb::Compare*> compares;
  // Whether it takes effect depends on the keys, or on the leases.
  bool reads_keys = false;
  bool needs_lease = false;

 private:
  void Add(const etcdserverpb::PutRequest& put);
  void Add(const etcdserverpb::TxnRequest& txn);
};

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_REQUESTS_H_
