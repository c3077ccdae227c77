#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "node/cluster/members/consensus.h"
#include "node/cluster/members/member_context.h"
#include "node/cluster/members/releases.h"

namespace strata::node {

// Keeps the cluster version at the lowest release of its members. The leader
// checks the releases every `downgrade_check_period` and proposes a change;
// other members propose none. The version decreases only for a downgrade that a
// client has requested, or when a backup is restored to members of an older
// release.
class ClusterVersion {
 public:
  using Requests = std::vector<etcdserverpb::InternalRaftRequest>;

  // Both outlive this object.
  ClusterVersion(MemberContext* member, Consensus* consensus)
      : member_(member), consensus_(consensus) {}

  // Calls Look() now and then periodically until the member's timers stop. Call
  // once, on the member's loop.
  void Watch();
  // Checks the members' releases now. On the member's loop.
  void Look();
  // What a single member logs when it starts, in place of watching.
  Requests DecideAlone();
  // The other members' responses to the last Look(); empty if this member has
  // never led. On the member's loop.
  const Releases& others() const { return others_; }

  // Node's methods of the same names. Any thread.
  void ValidateDowngrade(const std::string& target,
                         std::function<void(const Status&)> done);
  void EnableDowngrade(const std::string& target,
                       std::function<void(const Status&)> done);
  void CancelDowngrade(std::function<void(const Status&)> done);

 private:
  void WarnIfBelowCluster();
  void Decide(const Releases& others);
  // What to log if the members have these releases. With `restored`, the
  // version may fall without a downgrade.
  Requests Changes(const std::vector<Release>& releases, bool restored,
                   const Releases& others);
  // Some member has not responded, and there is no version yet.
  void DecideFirst();
  bool EndsAMember(const Releases& others);
  Status CheckDowngrade(const std::string& target) const;
  void Propose(etcdserverpb::InternalRaftRequest request);
  void ProposeDowngrade(const Downgrade& downgrade,
                        std::function<void(const Status&)> done);

  MemberContext* const member_;
  Consensus* const consensus_;

  // Bound to the member's loop.
  Releases others_;
  int first_looks_ = 0;     // looks so far at a cluster that has no version
  MemberId holds_version_;  // the member that a downgrade waits for; 0: none
  bool warned_below_cluster_ = false;
};

}  // namespace strata::node
