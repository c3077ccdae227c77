#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/apply_result.h"
#include "node/state/plain_write.h"
#include "raft/types.h"

namespace strata::node {

// Receives each request of a single member's log with its result, before the
// backend can have that entry. So if the process dies first, the replay of the
// next start reports the request, with the same result. Calls come one at a
// time, and must not call the node.
class ApplyHook {
 public:
  virtual ~ApplyHook() = default;

  // Whether the result of a replayed request needs its key-values. A large
  // batch is given without its operations.
  virtual bool WantsResult(
      const etcdserverpb::InternalRaftRequest& request) const = 0;
  // Precedes OnApplied for a lease's revocation, with the keys that it deletes.
  virtual void OnRevoking(std::vector<std::string> keys) = 0;
  // The result is never a DeferredResult, and may be moved from. A request that
  // has met damage is not reported.
  virtual void OnApplied(const etcdserverpb::InternalRaftRequest& request,
                         LogIndex index, Term term,
                         StatusOr<ApplyResult>* result) = 0;
  // In place of OnApplied, for an entry of Node::WriteNow, once the log has
  // been synced as far as it will be. `call` is that of the PlainWrite. Also
  // for the replay of a large batch (Outline::batch), unless WantsResult.
  virtual void OnWritten(const raft::Entry& /*entry*/, uint64_t /*call*/,
                         const StatusOr<PlainWrite::Result>& /*result*/) {}
  // No key has a deadline before `next`, until the next call. Unlike the calls
  // above, it may come from any thread.
  virtual void OnNextDeadline(Timestamp /*next*/) {}
};

}  // namespace strata::node
