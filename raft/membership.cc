#include <algorithm>
#include <utility>

#include "raft/raft.h"

// Membership changes (paper 6, thesis 4), with etcd's rule that a change takes
// effect when it is applied.
namespace strata::raft {

StatusOr<ConfState> Raft::ApplyConfChange(const ConfChangeV2& change) {
  ASSIGN_OR_RETURN(Configuration next, ChangedBy(configuration_, change));
  SwitchTo(std::move(next));
  return configuration_.ToConfState();
}

Progress Raft::NewProgress() const {
  Progress progress(log_.last_index(), options_.max_inflight_appends,
                    options_.max_inflight_bytes);
  // A quorum check may come before the new member has had time to respond.
  progress.recent_active = true;
  return progress;
}

void Raft::UpdatePeers(Leader* leader) {
  std::vector<Peer> peers;
  for (MemberId member : configuration_.Members()) {
    if (member == options_.id) continue;
    Peer* known = leader->Find(member);
    peers.push_back(known != nullptr
                        ? std::move(*known)
                        : Peer{.id = member, .progress = NewProgress()});
  }
  leader->peers = std::move(peers);
}

void Raft::SwitchTo(Configuration configuration) {
  configuration_ = std::move(configuration);
  // A candidate may learn of its own removal from a rejection. If the other
  // votes then made it the leader, nothing would make it retire.
  if (candidate() != nullptr && !configuration_.voters.Contains(options_.id)) {
    BecomeFollower(term_, MemberId());
  }
  Leader* self = leading();
  if (self == nullptr) return;
  UpdatePeers(self);
  if (!configuration_.voters.Contains(self->transferee)) {
    self->transferee = MemberId();
  }
  // A smaller quorum may commit more entries and confirm more reads.
  MaybeCommit();
  ConfirmReads();
  if (!configuration_.voters.Contains(options_.id)) BeginRetirement();
}

// A removed or demoted leader must not step down immediately (thesis 4.2.2).
// Followers that do not know that the change is committed still use the old
// configuration. They might need this member's vote, which it would deny if its
// log is longer. So it keeps leading, without counting itself or accepting
// proposals, until the new configuration has committed one more entry. A member
// that has stored that entry has also stored a commit index that covers the
// change.
void Raft::BeginRetirement() {
  Leader* self = leading();
  if (self->retire_at != LogIndex()) return;
  AppendAsLeader(Entry{});
  self->retire_at = log_.last_index();
}

void Raft::MaybeRetire() {
  const Leader* self = leading();
  if (self == nullptr || self->retire_at == LogIndex() ||
      log_.committed() < self->retire_at) {
    return;
  }
  // Transfer leadership to a voter with the whole log (thesis 3.10).
  for (const Peer& peer : self->peers) {
    if (!configuration_.voters.Contains(peer.id) ||
        peer.progress.match() != log_.last_index()) {
      continue;
    }
    Send({.type = MessageType::kTimeoutNow, .to = peer.id});
    break;
  }
  BecomeFollower(term_, MemberId());
}

void Raft::Applied(LogIndex index) {
  log_.AppliedTo(index);
  while (!restored_members_.empty() &&
         restored_members_.front().first <= index) {
    SwitchTo(std::move(restored_members_.front().second));
    restored_members_.pop_front();
  }
  MaybeLeaveJoint();
}

void Raft::MaybeLeaveJoint() {
  const Leader* self = leading();
  if (self == nullptr || !configuration_.joint() ||
      !configuration_.auto_leave || self->pending_conf_index > log_.applied()) {
    return;
  }
  // An entry without data is an empty ConfChangeV2. It is appended even during
  // a leadership transfer, because it would not be retried.
  AppendAsLeader({.type = EntryType::kConfChangeV2});
}

}  // namespace strata::raft
