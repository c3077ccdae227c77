#include "node/cluster/members/quorum_check.h"

#include <algorithm>

#include "node/common/errors.h"
#include "raft/shell/transport.h"

namespace strata::node {
namespace {

size_t Quorum(size_t voters) { return voters / 2 + 1; }

// Returns the records of the voters in `counted`.
std::vector<const snapshot::MemberRecord*> Voters(
    const snapshot::Membership& membership, const raft::ConfState& counted) {
  std::vector<const snapshot::MemberRecord*> voters;
  for (const MemberId id : counted.voters) {
    const auto member = membership.members.find(id);
    if (member != membership.members.end()) voters.push_back(&member->second);
  }
  return voters;
}

size_t CountStarted(const std::vector<const snapshot::MemberRecord*>& members) {
  return static_cast<size_t>(
      std::ranges::count_if(members, [](const snapshot::MemberRecord* member) {
        return !member->name.empty();
      }));
}

}  // namespace

size_t QuorumCheck::CountUp(
    const std::vector<const snapshot::MemberRecord*>& members) const {
  return static_cast<size_t>(std::ranges::count_if(
      members, [this](const snapshot::MemberRecord* member) {
        return member->id == member_->self ||
               member_->world.transport->Active(member->id);
      }));
}

// The started members must form a quorum of the voters plus the new one, and
// so must those that are up; at level 3.4 all voters must be up. A member
// marked becomes_voter counts as a voter here, as it would in etcd.
Status QuorumCheck::CheckAdd() const {
  if (!member_->options.strict_reconfig_check) return Status::Ok();
  const snapshot::Membership membership = member_->cluster.membership();
  raft::ConfState awaited = member_->cluster.conf_state();
  for (const auto& [id, member] : membership.members) {
    if (member.becomes_voter) awaited.voters.push_back(id);
  }
  const auto voters = Voters(membership, awaited);
  const size_t started = CountStarted(voters);
  // A single member may always get a second one.
  const bool second = voters.size() == 1 && started == 1;
  if (!second && started < Quorum(voters.size() + 1)) {
    return errors::NotEnoughStarted();
  }
  const size_t needed = !second && member_->level.AddsVoterWhileOneIsDown()
                            ? Quorum(voters.size() + 1)
                            : voters.size();
  return CountUp(voters) >= needed ? Status::Ok() : errors::UnhealthyCluster();
}

// The voters that stay must have a quorum that has started, and one that is up.
Status QuorumCheck::CheckRemove(MemberId id) const {
  if (!member_->options.strict_reconfig_check) return Status::Ok();
  const snapshot::Membership membership = member_->cluster.membership();
  const raft::ConfState counted = member_->cluster.conf_state();
  if (std::ranges::count(counted.voters, id) == 0) return Status::Ok();
  const auto voters = Voters(membership, counted);
  std::vector<const snapshot::MemberRecord*> rest = voters;
  std::erase_if(rest, [id](const auto* member) { return member->id == id; });
  if (rest.empty() || CountStarted(rest) < Quorum(rest.size())) {
    return errors::NotEnoughStarted();
  }
  // Removing a member that is down cannot endanger the quorum.
  if (id != member_->self && !member_->world.transport->Active(id)) {
    return Status::Ok();
  }
  const size_t up = CountUp(voters);
  return up - 1 >= Quorum(rest.size()) ? Status::Ok()
                                       : errors::UnhealthyCluster();
}

// etcd requires only that enough members have started. Here enough must also be
// up: the cluster would count on the vote of a learner that has gone silent.
Status QuorumCheck::CheckPromote(MemberId id) const {
  if (!member_->options.strict_reconfig_check) return Status::Ok();
  const snapshot::Membership membership = member_->cluster.membership();
  const auto voters = Voters(membership, member_->cluster.conf_state());
  const size_t started = CountStarted(voters) + 1;  // with the learner itself
  const size_t quorum = Quorum(voters.size() + 1);
  if (started < quorum) return errors::NotEnoughStarted();
  const size_t up =
      CountUp(voters) + (member_->world.transport->Active(id) ? 1 : 0);
  return up < quorum ? errors::LearnerNotReady() : Status::Ok();
}

}  // namespace strata::node
