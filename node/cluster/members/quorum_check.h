#pragma once

#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "node/cluster/members/member_context.h"
#include "raft/types.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// Refuses a membership change that could cost the cluster its quorum, as etcd's
// --strict-reconfig-check does. A member has started if the cluster knows its
// name, and is up if its connections work. Without that option every check
// passes. Thread-safe. REQUIRES: the member has a transport.
class QuorumCheck {
 public:
  // `member` outlives this object.
  explicit QuorumCheck(const MemberContext* member) : member_(member) {}

  // A new voter is going to be added.
  Status CheckAdd() const;
  // The member `id` is going to be removed.
  Status CheckRemove(MemberId id) const;
  // The learner `id` is going to become a voter.
  Status CheckPromote(MemberId id) const;

 private:
  size_t CountUp(
      const std::vector<const snapshot::MemberRecord*>& members) const;

  const MemberContext* const member_;
};

}  // namespace strata::node
