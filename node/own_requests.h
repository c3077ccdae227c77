#pragma once

#include <functional>

#include "base/status.h"
#include "base/types.h"
#include "node/auth/auth.h"
#include "node/cluster/members/consensus.h"
#include "node/cluster/members/member_context.h"
#include "node/state/alarms.h"
#include "node/state/lessor.h"

namespace strata::node {

// The requests that a member makes without a client: it revokes expired leases,
// checkpoints their remaining TTL, compacts, and reports damage. Any thread.
class OwnRequests {
 public:
  // All outlive this object.
  OwnRequests(MemberContext* member, Consensus* consensus, const Alarms* alarms,
              const Auth* auth)
      : member_(member), consensus_(consensus), alarms_(alarms), auth_(auth) {}

  // Revokes a lease whose time has passed by this leader's clock. Only this
  // leader may log that: the next one may have renewed the lease.
  void RevokeLease(LeaseId id, std::function<void(Status)> done);
  // Records how many seconds leases have left by this leader's clock, which the
  // next leader does not know.
  void CheckpointLeases(const Lessor::LeftOf& leases,
                        std::function<void(Status)> done);
  // Compacts up to `revision` if this member leads; NotLeader if not.
  void Compact(Revision revision, std::function<void(Status)> done);
  // Logs an entry that changes nothing, on etcd too.
  void LogNoOp(std::function<void(Status)> done);
  // Raises the CORRUPT alarm if it is not raised yet; 0: for no member.
  void RaiseCorrupt(MemberId member);

 private:
  MemberContext* const member_;
  Consensus* const consensus_;
  const Alarms* const alarms_;
  const Auth* const auth_;
};

}  // namespace strata::node
