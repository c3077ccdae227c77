#include "node/replication/cluster_space.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <tuple>
#include <utility>
#include <variant>

#include "node/limits/space/disk_space.h"
#include "node/limits/space/space_cost.h"

namespace strata::node {
namespace {

// An encoded SpaceReport has four flag bits, then the headroom and the reserve
// in KiB.
constexpr uint64_t kScarceBit = 1;
constexpr uint64_t kFullBit = 2;
constexpr uint64_t kBehindBit = 4;
constexpr uint64_t kUseReserveBit = 8;
constexpr int kHeadroomShift = 4;
constexpr int kReserveShift = 33;
constexpr uint64_t kSizeMask = (uint64_t{1} << 29) - 1;

// Per tick, a member admits writes of at most 1/kBudgetShare of the quorum's
// free space. It cannot use all of it, because the reports are a few ticks old,
// and the other members admit writes too.
constexpr int64_t kBudgetShare = 8;
// 1/kExtraShare of the reserve is added to that budget. Otherwise the budget
// would shrink with the free space, which would then never reach zero.
constexpr int64_t kExtraShare = 64;
// A follower that has not responded for this many ticks does not count toward
// the quorum's free space.
constexpr int kSilentTicks = 10;

uint64_t ToKiB(int64_t bytes) {
  return std::min(static_cast<uint64_t>(bytes + 1023) >> 10, kSizeMask);
}
int64_t FromKiB(uint64_t bits) {
  return static_cast<int64_t>((bits & kSizeMask) << 10);
}

int64_t HeadroomOf(const SpaceReport& report) {
  return report.headroom.value_or(INT64_MAX);
}

// The part of a follower's reserved disk space that it may use to catch up with
// the log.
int64_t UsableReserve(const SpaceReport& report) {
  return report.reserve * 2 / 3;
}

}  // namespace

uint64_t SpaceReport::Encode() const {
  if (!headroom) return 0;
  return kScarceBit | (full ? kFullBit : 0) | (behind ? kBehindBit : 0) |
         (use_reserve ? kUseReserveBit : 0) |
         ToKiB(*headroom) << kHeadroomShift | ToKiB(reserve) << kReserveShift;
}

SpaceReport SpaceReport::Decode(uint64_t bits) {
  if ((bits & kScarceBit) == 0) return {};
  return {.headroom = FromKiB(bits >> kHeadroomShift),
          .full = (bits & kFullBit) != 0,
          .reserve = FromKiB(bits >> kReserveShift),
          .behind = (bits & kBehindBit) != 0,
          .use_reserve = (bits & kUseReserveBit) != 0};
}

SpaceReport ClusterSpace::OwnReport() const {
  const SpaceGate& gate = *space_->gate();
  const bool full = gate.locally_full() || !gate.CheckStall().ok();
  return {.headroom = full ? 0 : space_->ScarceHeadroom(),
          .full = full,
          .reserve = space_->reserve()->held(),
          .behind = gate.stalled(SpaceGate::Stall::kBehind)};
}

bool ClusterSpace::Receive(raft::Message* message) {
  if (message->term < raft_->term()) return true;
  const uint64_t bits = message->reject_hint.value();
  if (message->type == raft::MessageType::kAppend) return TakeAppend(message);
  if (message->type == raft::MessageType::kHeartbeat) {
    cluster_ = SpaceReport::Decode(bits);
  } else if (message->type == raft::MessageType::kHeartbeatResponse) {
    const auto found = followers_.find(message->from);
    if (found == followers_.end()) return true;
    Follower& follower = found->second;
    const SpaceReport report = SpaceReport::Decode(bits);
    if (report.reserve > follower.report.reserve) follower.too_far_at.reset();
    follower.report = report;
    follower.silent_ticks = 0;
  }
  return true;
}

bool ClusterSpace::TakeAppend(raft::Message* append) {
  std::vector<raft::Entry>& entries = append->entries;
  const std::optional<int64_t> headroom = space_->ScarceHeadroom();
  // An append whose preceding entry is not in this member's log needs no space,
  // because raft rejects it.
  if (!headroom || entries.empty() ||
      raft_->log().TermAt(append->index) != append->log_term) {
    return true;
  }
  // Accept the entries if there is space, or if the leader says to use the
  // reserve. Also accept them while requests that this member has admitted are
  // in flight, because those would otherwise be left waiting.
  if (*headroom > 0 || cluster_.use_reserve ||
      space_->gate()->in_flight() > 0) {
    for (const raft::Entry& entry : entries) {
      space_->gate()->Charge(CostOfBytes(entry.data.size()));
    }
    // This member is no longer behind, because the leader sends the declined
    // entries again before any others. Clearing that state only at a later
    // commit would not work in a full cluster, which may have none.
    declined_ = false;
    return true;
  }
  const auto first = std::ranges::find_if(entries, [&](const auto& entry) {
    return raft_->log().TermAt(entry.index) != entry.term &&
           EffectOf(entry).cost > 0;
  });
  if (first == entries.end()) return true;
  declined_ = true;
  space_->Wake();
  // Let raft respond to the truncated append only once per term, or if it still
  // adds entries. Each leader has to learn where this member's log ends, but
  // further responses would only make it send the declined entries again.
  const bool news =
      std::exchange(answered_term_, append->term) != append->term ||
      (first != entries.begin() &&
       first->index > raft_->log().last_index() + 1);
  entries.erase(first, entries.end());
  return news;
}

bool ClusterSpace::Send(raft::Message* message) {
  if (message->type == raft::MessageType::kHeartbeatResponse) {
    message->reject_hint = LogIndex(OwnReport().Encode());
    return true;
  }
  const auto found = followers_.find(message->to);
  if (found == followers_.end()) return true;
  Follower& follower = found->second;
  if (message->type == raft::MessageType::kHeartbeat) {
    SpaceReport report = cluster_;
    report.use_reserve = follower.use_reserve;
    // Encode drops a report that has no headroom, so a large value is filled in
    // to get `use_reserve` across.
    if (report.use_reserve && !report.headroom) report.headroom = INT64_MAX / 2;
    message->reject_hint = LogIndex(report.Encode());
  } else if (message->type == raft::MessageType::kAppend &&
             !message->entries.empty() && follower.report.behind &&
             !follower.use_reserve) {
    // Send entries at most once per tick to a follower that declines them. Raft
    // would otherwise repeat them with every linearizable read.
    return !std::exchange(follower.sent_entries, true);
  }
  return true;
}

LogIndex ClusterSpace::Tick() {
  SpaceGate* const gate = space_->gate();
  const LogIndex committed = raft_->log().committed();
  const bool advanced = std::exchange(committed_, committed) != committed;
  if (std::exchange(declined_, false) && gate->locally_full()) {
    gate->SetStall(SpaceGate::Stall::kBehind, true);
  } else if (advanced || raft_->is_leader()) {
    gate->SetStall(SpaceGate::Stall::kBehind, false);
  }
  should_transfer_ = false;
  LogIndex release;
  if (raft_->is_leader()) {
    release = TickAsLeader();
  } else {
    followers_.clear();
    if (raft_->leader() == MemberId()) cluster_ = {};
  }
  std::optional<int64_t> budget;
  if (const std::optional<int64_t> headroom = cluster_.headroom) {
    budget = std::min(
        *headroom / kBudgetShare + space_->reserve()->held() / kExtraShare,
        *headroom - gate->in_flight());
  }
  gate->SetCluster(budget, cluster_.full);
  gate->SetQuorumHeadroom(cluster_.headroom);
  return release;
}

std::vector<ClusterSpace::Voter> ClusterSpace::RankVoters() const {
  const auto& members = raft_->configuration().voters;
  std::vector<Voter> voters;
  if (members.Contains(raft_->leader())) {
    voters.push_back({raft_->leader(), OwnReport(), LogIndex(UINT64_MAX)});
  }
  const auto leaders = static_cast<ptrdiff_t>(voters.size());
  for (const raft::Peer& peer : std::get<raft::Leader>(raft_->role()).peers) {
    const Follower& follower = followers_.at(peer.id);
    if (members.Contains(peer.id) && follower.silent_ticks < kSilentTicks) {
      voters.push_back({peer.id, follower.report, peer.progress.match()});
    }
  }
  std::ranges::sort(voters.begin() + leaders, voters.end(), std::greater(),
                    [](const Voter& voter) {
                      return std::tuple(HeadroomOf(voter.report) > 0,
                                        voter.match, voter.id);
                    });
  return voters;
}

LogIndex ClusterSpace::TickAsLeader() {
  const raft::Leader& leader = std::get<raft::Leader>(raft_->role());
  std::erase_if(followers_, [&](const auto& follower) {
    return leader.Find(follower.first) == nullptr;
  });
  for (const raft::Peer& peer : leader.peers) {
    Follower& follower = followers_[peer.id];
    follower.silent_ticks = std::min(follower.silent_ticks + 1, kSilentTicks);
    follower.sent_entries = follower.use_reserve = false;
  }
  const size_t quorum = raft_->configuration().voters.incoming.size() / 2 + 1;
  std::vector<Voter> voters = RankVoters();
  cluster_ = {};
  if (voters.size() < quorum) return LogIndex();
  for (size_t i = 0; i < quorum; ++i) {
    if (voters[i].id == raft_->leader()) continue;
    followers_[voters[i].id].use_reserve = voters[i].report.headroom == 0;
  }
  std::ranges::sort(voters, std::greater(), [](const Voter& voter) {
    return std::pair(HeadroomOf(voter.report), !voter.report.full);
  });
  cluster_ = {.headroom = voters[quorum - 1].report.headroom,
              .full = voters[quorum - 1].report.full};
  // The leader's own space limits the cluster too, because it has to store all
  // entries until it has transferred leadership.
  const SpaceReport own = OwnReport();
  // A leader with a full disk transfers leadership, unless the other members
  // are nearly full too, because a new leader would then gain little.
  should_transfer_ = own.full && HeadroomOf(cluster_) > own.reserve / 4;
  if (own.full && !should_transfer_) cluster_.full = true;
  if (HeadroomOf(own) < HeadroomOf(cluster_)) cluster_.headroom = own.headroom;
  LogIndex release;
  for (const raft::Peer& peer : leader.peers) {
    Follower& follower = followers_[peer.id];
    if (!follower.report.full || follower.use_reserve) continue;
    const LogIndex match = peer.progress.match();
    follower.use_reserve = MayCatchUp(&follower, match);
    if (follower.too_far_at == match &&
        space_->DatabaseBytes().value_or(INT64_MAX) <
            UsableReserve(follower.report)) {
      release = std::max(release, match + 1);
    }
  }
  return release;
}

// Whether a follower with a full disk should use its reserved space to store
// the entries after `match`. They must fit, and be worth it: either they free
// space, or no more puts will follow them.
bool ClusterSpace::MayCatchUp(Follower* follower, LogIndex match) const {
  const LogIndex last = log_->LastIndex();
  if (match == LogIndex() || match >= last || follower->too_far_at == match) {
    return false;
  }
  const int64_t usable = UsableReserve(follower->report);
  std::vector<raft::Entry> entries;
  const Status read = log_->Entries(
      match + 1, last + 1, static_cast<uint64_t>(usable) / 2, &entries);
  if (!read.ok() || entries.back().index < last) {
    follower->too_far_at = match;
    return false;
  }
  return cluster_.full || std::ranges::any_of(entries, [](const auto& entry) {
           return EffectOf(entry).compacts;
         });
}

bool ClusterSpace::IsFull(MemberId follower) const {
  const auto found = followers_.find(follower);
  return found != followers_.end() && found->second.report.full;
}

bool ClusterSpace::IsScarce() const {
  return space_->ScarceHeadroom().has_value();
}

// Refuses linearizable reads while this member is behind for lack of disk
// space. The code is Unavailable, so that clients try another member.
Status ClusterSpace::CheckRead() const {
  if (!space_->gate()->stalled(SpaceGate::Stall::kBehind)) return Status::Ok();
  const Status stall = space_->gate()->CheckStall();
  return stall.ok() ? stall : UnavailableError(stall.message());
}

Status ClusterSpace::ExplainTimeout() const {
  if (space_->gate()->Check().ok()) return Status::Ok();
  return UnavailableError(
      "etcdserver: request timed out, possibly because a member has no space "
      "left on its disk");
}

void ClusterSpace::SetLogBlocked(bool blocked) {
  space_->gate()->SetStall(SpaceGate::Stall::kLogBlocked, blocked);
}

}  // namespace strata::node
