#pragma once

#include "base/types.h"
#include "engine/store/store.h"
#include "node/cluster/members/cluster_version.h"
#include "node/cluster/members/member_context.h"
#include "node/cluster/members/new_voters.h"
#include "node/state/lessor.h"
#include "raft/options.h"

namespace strata::node {

// Starts and stops the leader-only tasks: expiring leases, updating the cluster
// version, and promoting new voters. Bound to the member's loop.
//
// The duties begin when the first entry of the leader's own term is applied. By
// then it knows all lease changes of earlier leaders, including revocations.
class LeaderDuties {
 public:
  // All outlive this object.
  LeaderDuties(MemberContext* member, const engine::Store* store,
               Lessor* lessor, ClusterVersion* version, NewVoters* new_voters)
      : member_(member),
        store_(store),
        lessor_(lessor),
        version_(version),
        new_voters_(new_voters) {}

  // This member has been expiring leases as a single member. Their timers
  // continue, and are not extended at its first election.
  void KeepLeases() { keeps_leases_ = true; }

  // Call when raft's role or leader has changed.
  void LeaderChanged(const raft::SoftState& now);
  // An entry of this term has been applied.
  void Applied(Term term) {
    if (leading_in_ != Term() && leading_in_ == term) Begin();
  }

 private:
  void Begin();
  void End();

  MemberContext* const member_;
  const engine::Store* const store_;
  Lessor* const lessor_;
  ClusterVersion* const version_;
  NewVoters* const new_voters_;

  Term leading_in_;       // 0: this member does not lead
  MemberId leader_;       // 0: there is none
  MemberId last_leader_;  // kept while there is no leader
  bool keeps_leases_ = false;
};

}  // namespace strata::node
