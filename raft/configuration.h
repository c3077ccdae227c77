#pragma once

#include <string>

#include "base/status.h"
#include "raft/quorum.h"
#include "raft/types.h"

// The cluster's configuration, which changes by one voter at a time (thesis
// 4.1) or through joint consensus (paper 6, thesis 4.3). The rules are those of
// etcd's raft, so that all members derive the same configuration from a log.
namespace strata::raft {

// Learners receive the log but do not vote (thesis 4.2.1). During joint
// consensus there are two sets of voters, and `learners_next` become learners
// when it ends.
struct Configuration {
  JointVoters voters = {};
  MemberSet learners = {};
  MemberSet learners_next = {};  // of voters.outgoing
  bool auto_leave = false;       // joint: the leader ends it by itself

  static Configuration From(const ConfState& state);
  ConfState ToConfState() const;

  bool joint() const { return !voters.outgoing.empty(); }
  bool Contains(MemberId member) const {
    return voters.Contains(member) || learners.Contains(member);
  }
  // Voters and learners.
  MemberSet Members() const;

  friend bool operator==(const Configuration&, const Configuration&) = default;
};

// Returns the configuration after `change`, or FailedPrecondition if it
// - would leave no voter,
// - changes more than one voter in one step (kAuto does not, with one change),
// - enters joint consensus twice, or leaves it without having entered it.
// A change of member 0 has no effect: it marks one that the shell rejected.
StatusOr<Configuration> ChangedBy(const Configuration& now,
                                  const ConfChangeV2& change);

// "voters=(1 2 3) outgoing=(1) learners=(4) next=(5) auto"
std::string ToString(const Configuration& configuration);

}  // namespace strata::raft
