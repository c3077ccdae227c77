#include "node/cluster/members/peers.h"

#include <optional>
#include <utility>

#include "node/cluster/members/event_log.h"
#include "node/state/removed.h"
#include "raft/shell/transport.h"

namespace strata::node {

void Peers::Start() {
  if (member_->options.join) {
    for (const snapshot::MemberRecord& other : member_->options.join->members) {
      if (other.id != member_->self) {
        member_->world.transport->SetPeer(other.id, other.peer_urls);
      }
    }
  }
  Replace(member_->cluster.membership());
}

void Peers::Replace(const snapshot::Membership& membership) {
  raft::Transport* const transport = member_->world.transport;
  for (const auto& [id, other] : membership.members) {
    if (id != member_->self) transport->SetPeer(id, other.peer_urls);
  }
  for (const MemberId id : membership.removed) transport->RemovePeer(id);
}

void Peers::Apply(const raft::ConfChange& change) {
  LogMemberChange(*member_, change);
  raft::Transport* const transport = member_->world.transport;
  const std::optional<snapshot::MemberRecord> changed =
      member_->cluster.Find(change.node);
  if (change.node == member_->self) {
    if (!changed) RemoveSelf();
  } else if (changed) {
    transport->SetPeer(changed->id, changed->peer_urls);
  } else {
    // The removed member learns of its removal through this connection first.
    member_->timers.After(
        member_->options.election_timeout,
        [transport, gone = change.node] { transport->RemovePeer(gone); });
  }
}

void Peers::RemoveSelf() {
  if (std::exchange(removed_, true)) return;
  member_->world.logger->Warn("this member has been removed from the cluster");
  member_->timers.After(
      2 * member_->options.election_timeout,
      [member = member_] { member->Fail(MemberRemovedError()); });
}

}  // namespace strata::node
