#include "node/cluster/rejoin/monitor.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"

namespace strata::node::rejoin {
namespace {

// Hashes also differ briefly while members apply a compaction.
constexpr int kMinorityVotes = 2;
// Between comparisons, in election timeouts. Each reads all keys.
constexpr int kCompareTimeouts = 3;

}  // namespace

Monitor::Monitor(Context* context, const OpenNode& open, Replace replace)
    : context_(context),
      open_(open),
      replace_(std::move(replace)),
      tasks_(context->deps.loop) {
  tasks_.Post([this] { Check(); });
}

void Monitor::CheckAfter(int timeouts) {
  tasks_.After(context_->Timeouts(timeouts), [this] { Check(); });
}

void Monitor::Check() {
  NoteProgress();
  EndUsedInvitations();
  const Record& record = context_->record.get();
  if (CorruptMembers(*open_.node).empty()) minority_votes_ = 0;
  const Status damage =
      record.agreed ? DataLossError(record.damage) : open_.node->CheckDamage();
  context_->deps.progress->set_rejoining(!damage.ok() || record.joining() ||
                                         minority_votes_ > 0);
  if (!damage.ok()) return AskForReplacement(damage);
  if (!CorruptMembers(*open_.node).empty()) {
    return CompareHashes(open_, tasks_,
                         [this](const HashVote& vote) { Compared(vote); });
  }
  reported_ = false;
  CheckAfter(1);
}

// A record that cannot be saved now is saved by a later check.
void Monitor::NoteProgress() {
  Record record = context_->record.get();
  const bool joining = record.joining();
  if (record.phase != Record::Phase::kStarted ||
      (!joining && !record.diverged)) {
    return;
  }
  const snapshot::Membership membership = open_.node->membership();
  const auto self = membership.members.find(open_.node->member_id());
  if (self == membership.members.end() || self->second.name.empty() ||
      self->second.becomes_voter) {
    return;
  }
  record.admission = {};
  record.diverged &= !CorruptMembers(*open_.node).empty();
  if (!joining && record.diverged) return;
  if (!context_->record.Save(record).ok() || !joining) return;
  context_->Count(Step::kCompleted, HexId(self->first.value()));
  context_->deps.logger->Info("auto-rejoin: this member has caught up",
                              {{"member-id", HexId(self->first.value())},
                               {"voter", !self->second.is_learner}});
}

void Monitor::EndUsedInvitations() {
  if (context_->orders.invited.empty()) return;
  Orders orders = context_->orders;
  const snapshot::Membership membership = open_.node->membership();
  for (const auto& member : membership.members) {
    std::erase_if(orders.invited, [&](const snapshot::MemberRecord& peer) {
      return member.first != open_.node->member_id() &&
             peer.name == member.second.name;
    });
  }
  if (orders != context_->orders &&
      WriteOrders(context_->deps.env, context_->options.data_dir, orders)
          .ok()) {
    context_->orders = std::move(orders);
  }
}

// An alarm does not prove which member is wrong: the periodic check blames a
// follower whenever it differs from the leader. So each member compares for
// itself.
void Monitor::Compared(const HashVote& vote) {
  const std::vector<MemberId> alarms = CorruptMembers(*open_.node);
  minority_votes_ = vote.in_minority && !alarms.empty()
                        ? std::min(minority_votes_ + 1, kMinorityVotes)
                        : 0;
  if (minority_votes_ == kMinorityVotes) {
    return AskForReplacement(
        DataLossError("this member's hash differs from the majority's"));
  }
  if (vote.in_majority && vote.different == 0) {
    const std::vector<MemberId> removed = open_.node->membership().removed;
    const bool healed = context_->record.get().diverged && vote.silent == 0;
    const bool leads =
        open_.node->replication().leader == open_.node->member_id();
    for (const MemberId member : alarms) {
      if (healed || (leads && std::ranges::count(removed, member) > 0)) {
        EndAlarm(member);
      }
    }
  } else if (!vote.in_majority && !vote.in_minority && vote.different > 0) {
    context_->LogWait(
        "members have different hashes and none has a majority, so no member "
        "is replaced");
  }
  CheckAfter(vote.in_minority ? 1 : kCompareTimeouts);
}

void Monitor::EndAlarm(MemberId member) {
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  request->mutable_alarm()->set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  request->mutable_alarm()->set_memberid(member.value());
  request->mutable_alarm()->set_alarm(etcdserverpb::CORRUPT);
  open_.node->auth()->NameRoot(request.get());
  const auto ended = tasks_.Bind([this, member](const Status& status) {
    if (!status.ok()) return;
    context_->Count(Step::kAlarmEnded, HexId(member.value()));
    context_->deps.logger->Info(
        "auto-rejoin: the hashes agree again; ended the CORRUPT alarm",
        {{"member-id", HexId(member.value())}});
  });
  open_.node->Propose(request.get(),
                      [request, ended](const StatusOr<ApplyResult>& result) {
                        ended(result.status());
                      });
}

// The peers are asked for the leader, because a halted member reports none.
void Monitor::AskForReplacement(const Status& damage) {
  if (!std::exchange(reported_, true) && !context_->record.get().agreed) {
    context_->Count(Step::kDamageFound, damage.message());
    context_->deps.logger->Error(
        "auto-rejoin: this member is damaged; asking the leader to replace it",
        {{"error", damage}});
  }
  GiveUpLeadership();
  const Record& record = context_->record.get();
  Application application{
      .name = context_->options.name,
      .peer_urls = context_->options.initial_advertise_peer_urls,
      .token = context_->options.initial_cluster_token,
      .nonce = record.nonce,
      .running_as = open_.node->member_id()};
  std::vector<Urls> peers;
  for (const auto& [id, member] : open_.node->membership().members) {
    if (id == application.running_as) {
      application.peer_urls = member.peer_urls;
    } else {
      peers.push_back(member.peer_urls);
    }
  }
  if (peers.empty()) peers = record.peers;
  const auto refused = [this](const Status& why) {
    context_->Count(Step::kRefused, why.message());
    context_->LogWait(
        Format("this damaged member keeps running: {}", why.message()));
    CheckAfter(1);
  };
  const auto answered = tasks_.Bind([=, this](const auto& reply) {
    if (!reply.ok()) return refused(reply.status());
    Agreed(damage, application, peers);
  });
  Survey(context_->deps.network, tasks_, peers, [=, this](const auto& all) {
    const StatusOr<Leader> leader = FindLeader(all);
    if (!leader.ok()) return refused(leader.status());
    // The old id may be removed already, at this member's earlier request.
    if (context_->record.get().agreed &&
        std::ranges::count(leader->members, application.running_as,
                           &snapshot::MemberRecord::id) == 0) {
      return replace_(damage);
    }
    context_->deps.network->Apply(leader->urls, application, answered);
  });
}

void Monitor::Agreed(const Status& damage, const Application& application,
                     const std::vector<Urls>& peers) {
  Record record = context_->Damaged(damage);
  record.agreed = true;
  record.diverged |= minority_votes_ == kMinorityVotes;
  record.own_urls = application.peer_urls;
  record.peers = peers;
  if (const Status saved = context_->record.Save(record); !saved.ok()) {
    context_->LogWait(
        Format("this damaged member keeps running: {}", saved.message()));
    return CheckAfter(1);
  }
  context_->deps.logger->Warn(
      "auto-rejoin: the leader agrees to replace this member; stopping it");
  replace_(damage);
}

void Monitor::GiveUpLeadership() {
  Node* const node = open_.node;
  if (node->replication().leader != node->member_id()) return;
  std::vector<MemberId> voters;
  for (const auto& [id, member] : node->membership().members) {
    if (id != node->member_id() && !member.is_learner &&
        open_.transport->Active(id)) {
      voters.push_back(id);
    }
  }
  // The leader of two could not be replaced anyway.
  if (voters.size() < 2) return;
  node->MoveLeader(voters[context_->random.Below(voters.size())],
                   [](const Status&) {});
}

}  // namespace strata::node::rejoin
