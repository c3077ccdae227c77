#pragma once

#include <map>

#include "base/loop.h"
#include "base/types.h"
#include "node/cluster/members/consensus.h"
#include "node/cluster/members/member_changes.h"
#include "node/cluster/members/member_context.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// On the leader, promotes new voters as soon as they have caught up
// (node/state/new_voter.h); also other learners, with
// `auto_promote_learners`. Bound to the member's loop.
class NewVoters {
 public:
  // All outlive this object.
  NewVoters(MemberContext* member, Consensus* consensus, MemberChanges* changes)
      : member_(member), consensus_(consensus), changes_(changes) {}

  // Checks all learners now and with each heartbeat, for as long as this member
  // leads in `term`. Call once for each such term.
  void Watch(Term term);

 private:
  void LookAt(const snapshot::MemberRecord& learner);
  bool HasCaughtUp(MemberId id) const;
  void WarnOfSilence(const snapshot::MemberRecord& learner);

  MemberContext* const member_;
  Consensus* const consensus_;
  MemberChanges* const changes_;
  // When to warn again of new voters that are silent.
  std::map<MemberId, Time> next_warnings_;
  // A refused promotion is counted, so it is not repeated with each heartbeat.
  std::map<MemberId, Time> next_attempts_;
};

}  // namespace strata::node
