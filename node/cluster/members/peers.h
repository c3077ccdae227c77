#pragma once

#include "node/cluster/members/member_context.h"
#include "raft/types.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// Keeps the transport's peers in sync with the applied membership, and stops
// this member if it is removed. Bound to the member's loop, except for Start.
// REQUIRES: the member has a transport.
class Peers {
 public:
  // `member` outlives this object.
  explicit Peers(MemberContext* member) : member_(member) {}

  // Called when a member that uses raft starts, before its log is applied.
  void Start();
  // A snapshot has brought another membership.
  void Replace(const snapshot::Membership& membership);
  // Call when a membership change has been applied.
  void Apply(const raft::ConfChange& change);
  // This member has been removed from the cluster. It keeps running for two
  // election timeouts and then stops: if it leads, it may still have to commit
  // its own removal.
  void RemoveSelf();

 private:
  MemberContext* const member_;
  bool removed_ = false;
};

}  // namespace strata::node
