#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "engine/store/store.h"
#include "node/cluster/lineage/history.h"
#include "node/cluster/members/key_comparison.h"
#include "node/cluster/members/member_context.h"
#include "node/cluster/members/peer_gate.h"

namespace strata::node {

// Raises the CORRUPT alarm if members of one history have different data. The
// leader compares the running checksums that its followers report. Those miss
// changes to the files of a stopped member, so a member that starts with data
// also compares the hash of its keys once. Bound to the member's loop.
class DivergenceCheck {
 public:
  using Raise = std::function<void(MemberId)>;  // 0: the member is unknown

  // The pointers outlive this object.
  DivergenceCheck(MemberContext* member, const engine::Store* store,
                  const PeerGate* gate, Raise raise)
      : member_(member), store_(store), gate_(gate), raise_(std::move(raise)) {}

  // Call once if the member has started with data and peers.
  void ScheduleKeyCheck();
  void Report(MemberId follower, const History& history);
  void Tick(MemberId leader);

 private:
  struct Follower {
    std::optional<History> report;  // until this member has applied as much
    bool differs = false;
    std::optional<Time> compared;
  };

  void Compare(Follower* follower);
  void CheckChecksums();
  void CheckKeys();
  void Blame(const Agreement& agreement, std::string_view what);

  MemberContext* const member_;
  const engine::Store* const store_;
  const PeerGate* const gate_;
  const Raise raise_;

  std::map<MemberId, Follower> followers_;
  std::optional<Time> blame_at_;
  int key_checks_left_ = 0;
  bool checking_keys_ = false;
  std::optional<Time> check_keys_at_;
};

}  // namespace strata::node
