#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "node/cluster/members/consensus.h"
#include "node/cluster/members/leader_client.h"
#include "node/cluster/members/member_context.h"
#include "node/cluster/members/quorum_check.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// Serves clients' membership changes, with etcd's rules and error messages. See
// Node's methods of the same names. Any thread, except for PromoteAsLeader.
class MemberChanges {
 public:
  using AddReply = std::function<void(StatusOr<snapshot::MemberRecord>)>;
  using MembersReply = std::function<void(StatusOr<snapshot::Membership>)>;

  // Both outlive this object.
  MemberChanges(MemberContext* member, Consensus* consensus)
      : member_(member), consensus_(consensus), quorum_(member) {}

  void AddMember(const std::vector<std::string>& peer_urls, bool is_learner,
                 AddReply reply);
  void AddLearner(const snapshot::MemberRecord& learner, MembersReply reply);
  void RemoveMember(MemberId id, MembersReply reply);
  void UpdateMember(MemberId id, const std::vector<std::string>& peer_urls,
                    MembersReply reply);
  void PromoteMember(const Promotion& promotion, MembersReply reply);
  void MoveLeader(MemberId to, std::function<void(const Status&)> done);

  // Makes the learner `id` a voter, or says why it cannot be one yet. NotLeader
  // if this member does not lead. Bound to the member's loop.
  void PromoteAsLeader(MemberId id, const MembersReply& reply);

 private:
  MemberId NewMemberId(const std::vector<std::string>& peer_urls) const;
  void AskWhetherAllAreOurs(std::function<void(bool)> done);
  void ProposeMember(snapshot::MemberRecord record, bool among_ours,
                     const AddReply& reply);
  void LookAtNewVoter(const snapshot::MemberRecord& record,
                      std::function<void()> done);
  // Proposes the change, and replies with the resulting members.
  void Propose(raft::ConfChange change, MembersReply reply);
  void ForwardPromotion(MemberId leader, const Promotion& promotion,
                        MembersReply reply);
  void ProposePromotion(MemberId id, const MembersReply& reply);
  Status CheckPromotion(MemberId id) const;
  void CountRefusedPromotion(const Status& status);

  MemberContext* const member_;
  Consensus* const consensus_;
  const QuorumCheck quorum_;
};

}  // namespace strata::node
