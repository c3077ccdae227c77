#include "node/leader_duties.h"

#include <utility>

#include "engine/store/lease_table.h"
#include "node/cluster/members/event_log.h"

namespace strata::node {

void LeaderDuties::LeaderChanged(const raft::SoftState& now) {
  LogLeaderChange(*member_, std::exchange(leader_, now.leader), now.leader,
                  now.term);
  if (now.leader != MemberId() && now.leader != last_leader_) {
    last_leader_ = now.leader;
    Bump(&member_->counters.leader_changes);
  }
  const bool leads = now.role == raft::RoleName::kLeader;
  const Term term = leads ? now.term : Term();
  if (leading_in_ == term) return;
  End();
  leading_in_ = term;
}

void LeaderDuties::Begin() {
  if (member_->EstablishedTerm() == leading_in_) return;
  member_->reign = leading_in_.value();
  if (!std::exchange(keeps_leases_, false)) {
    lessor_->Promote(store_->leases().List(),
                     member_->options.election_timeout);
  }
  version_->Look();
  new_voters_->Watch(member_->EstablishedTerm());
}

void LeaderDuties::End() {
  if (member_->reign.exchange(0) == 0) return;
  lessor_->Demote();
}

}  // namespace strata::node
