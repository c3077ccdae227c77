#include "raft/shell/leadership/preference.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace strata::raft {
namespace {

// The bit that a member with --avoid-leadership sets in `reject_hint` of its
// heartbeat responses. The lower bits of that field carry a SpaceReport.
constexpr uint64_t kAvoidsLeadershipBit = uint64_t{1} << 62;
// A voter that has not answered a heartbeat for this long may be down.
constexpr uint64_t kFreshReportTicks = 3;

}  // namespace

void LeaderPreference::Receive(const Message& message) {
  if (message.type == MessageType::kHeartbeatResponse) {
    if (!raft_->configuration().voters.Contains(message.from)) return;
    reports_[message.from] = {
        .avoids = (message.reject_hint.value() & kAvoidsLeadershipBit) != 0,
        .tick = tick_};
  } else if (message.type == MessageType::kTimeoutNow) {
    NoteGiver(message.from);
  }
}

void LeaderPreference::Send(Message* message) const {
  if (!avoid_ || message->type != MessageType::kHeartbeatResponse) return;
  message->reject_hint =
      LogIndex(message->reject_hint.value() | kAvoidsLeadershipBit);
}

// Records that `giver` has transferred leadership to this member, which will
// not transfer it back for a while. That wait doubles if the same member does
// so again soon after the previous wait has ended.
void LeaderPreference::NoteGiver(MemberId giver) {
  if (giver != giver_ || tick_ > held_until_ + kFirstHold * election_ticks_) {
    hold_ = kFirstHold;
  } else if (tick_ >= held_until_) {
    hold_ = std::min(2 * hold_, kMaxBackoff);
  }
  giver_ = giver;
  held_until_ = tick_ + hold_ * election_ticks_;
}

MemberId LeaderPreference::Tick(const std::function<bool(MemberId)>& healthy) {
  ++tick_;
  std::erase_if(reports_, [this](const auto& report) {
    return !raft_->configuration().voters.Contains(report.first);
  });
  // Only success ends the backoff. A new term does not: the target may have
  // started an election that only this member could win.
  if (target_ != MemberId() && raft_->leader() == target_) {
    target_ = MemberId();
    pause_ = kFirstPause;
    paused_ticks_ = 0;
  }
  MemberId to;
  if (avoid_ && raft_->is_leader()) {
    if (paused_ticks_ > 0) {
      --paused_ticks_;
    } else if (raft_->TakesProposals()) {
      to = Choose(healthy);
    }
  }
  if (to != MemberId()) {
    target_ = to;
    paused_ticks_ = pause_ * election_ticks_;
    pause_ = std::min(2 * pause_, kMaxBackoff);
  }
  committed_ = raft_->log().committed();
  return to;
}

bool LeaderPreference::IsPreferred(const Peer& peer) const {
  const auto report = reports_.find(peer.id);
  return peer.progress.match() >= committed_ &&
         (report == reports_.end() || !report->second.avoids);
}

MemberId LeaderPreference::Choose(
    const std::function<bool(MemberId)>& healthy) const {
  MemberId best;
  // Prefer a voter that was not the target of the last failed transfer, and
  // then the one with the longest log.
  std::pair<bool, LogIndex> best_rank;
  for (const Peer& peer : std::get<Leader>(raft_->role()).peers) {
    const auto report = reports_.find(peer.id);
    if (report == reports_.end() ||
        tick_ - report->second.tick > kFreshReportTicks || !IsPreferred(peer) ||
        (peer.id == giver_ && tick_ < held_until_) || !healthy(peer.id)) {
      continue;
    }
    const std::pair rank(peer.id != target_, peer.progress.match());
    if (best == MemberId() || rank > best_rank) {
      best = peer.id;
      best_rank = rank;
    }
  }
  return best;
}

}  // namespace strata::raft
