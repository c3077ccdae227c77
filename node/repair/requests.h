#pragma once

#include <optional>
#include <vector>

#include "engine/history/policy.h"
#include "node/proto/raft_internal.pb.h"
#include "node/repair/damaged_log.h"

namespace strata::node::repair {

// What a logged request may do to keys, in any of its branches. Borrows from
// the request.
struct KeyWrites {
  explicit KeyWrites(const etcdserverpb::InternalRaftRequest& request);

  bool any = false;  // it has a put or a delete
  std::vector<const etcdserverpb::PutRequest*> puts;
  std::vector<const etcdserverpb::DeleteRangeRequest*> deletes;
  std::vector<const etcdserverpb::Compare*> compares;
  size_t leading_puts = 0;  // how many of `puts` precede the first delete
  // True if the request, provided that it created a revision, has made exactly
  // these puts with the values in the log. It is false if the request has a
  // nested transaction, a write in a failure branch, or a put that keeps the
  // old value.
  bool has_one_outcome = true;
  // Whether the request's effect depends on the existing keys.
  bool reads_keys = false;

 private:
  void Add(const etcdserverpb::PutRequest& put);
  void Add(const etcdserverpb::TxnRequest& txn);
};

// Returns the purge, or the change of the rules of kept history, that the
// request carries. Returns nullopt if it has neither.
std::optional<engine::keep::KeepChange> KeepChangeOf(
    const etcdserverpb::InternalRaftRequest& request);

// Visits the requests after the entry `after`, and skips the entries that
// cannot be decoded.
using VisitRequest =
    std::function<Status(LogIndex, const etcdserverpb::InternalRaftRequest&)>;
Status ForEachRequest(const DamagedLog& log, LogIndex after,
                      const VisitRequest& visit);

}  // namespace strata::node::repair
