#include "node/cluster/rejoin/recovery.h"

#include <algorithm>

#include "node/cluster/rejoin/stored_data.h"
#include "node/directory/data_dir.h"
#include "node/directory/identity.h"

namespace strata::node::rejoin {
namespace {

// How many election timeouts the named member waits for a silent peer. Members
// that are started together do not listen at the same moment.
constexpr int kSilentPeerTimeouts = 10;

// Whether most of the voters that `peer` knows are among those that run.
bool MostVotersRun(const PeerState& peer, const Answers& answers) {
  size_t voters = 0;
  size_t running = 0;
  for (const snapshot::MemberRecord& member : peer.members) {
    if (member.is_learner) continue;
    ++voters;
    if (std::ranges::any_of(answers, [&](const StatusOr<PeerState>& answer) {
          return answer.ok() && answer->id == member.id;
        })) {
      ++running;
    }
  }
  return running > voters / 2;
}

}  // namespace

StatusOr<std::vector<snapshot::MemberRecord>> ListedPeers(
    const NodeOptions& options) {
  ASSIGN_OR_RETURN(auto listed,
                   ParseInitialCluster(options.initial_cluster,
                                       options.initial_cluster_token));
  std::erase_if(listed,
                [&](const auto& one) { return one.name == options.name; });
  return listed;
}

Status Recovery::Start(Done done) {
  ASSIGN_OR_RETURN(const auto listed, ListedPeers(context_->options));
  facts_.peers.emplace();
  for (const auto& peer : listed) {
    facts_.peers->push_back({.name = peer.name});
    urls_.push_back(peer.peer_urls);
  }
  const StatusOr<LogSummary> own =
      ReadLogSummary(context_->deps.env, DataPaths(context_->options).wal);
  if (own.ok()) {
    facts_.disk.log = *own;
    // If the database is damaged, the node reports that when it opens.
    if (const auto lineage = ReadLineage(*context_, *own); lineage.ok()) {
      facts_.disk.data = DataSummary{.lineage = *lineage};
    }
    context_->deps.logger->Info("--recover-from: comparing this member's log",
                                {{"last-entry", PointText(own->last)},
                                 {"last-write", PointText(own->write)}});
  } else if (!IsDamage(own.status())) {
    return own.status();
  }
  done_ = std::move(done);
  patient_until_ =
      context_->deps.loop->Now() + context_->Timeouts(kSilentPeerTimeouts);
  Poll();
  return Status::Ok();
}

void Recovery::Poll() {
  facts_.peers_had_time = context_->deps.loop->Now() >= patient_until_;
  Survey(context_->deps.network, tasks_, urls_, [this](const Answers& answers) {
    Note(answers);
    const StartPlan plan = DecideStart(facts_);
    if (plan.action != StartPlan::Action::kWait) return done_(plan);
    CountKeysIfNeeded();
    context_->LogWait(DecideStart(facts_).status.message());
    tasks_.After(context_->Timeouts(1) / 2, [this] { Poll(); });
  });
}

void Recovery::Note(const Answers& answers) {
  for (size_t i = 0; i < answers.size(); ++i) {
    StartFacts::Peer& peer = (*facts_.peers)[i];
    // Stopping a peer, as to change its flags, does not give its writes up.
    peer = {.name = peer.name,
            .log = peer.log,
            .data = peer.data,
            .hides_log = peer.hides_log};
    if (!answers[i].ok()) continue;
    const PeerState& state = *answers[i];
    peer.responds = true;
    peer.log = state.log;
    peer.data = state.data;
    // A member with a nonce has no usable data.
    peer.hides_log = state.condition == PeerState::Condition::kForeign ||
                     (state.omits_log && state.nonce == 0);
    if (state.condition != PeerState::Condition::kRunning) continue;
    peer.cluster = state.cluster;
    peer.leads = state.id == state.leader;
    peer.used_recovery_id = std::ranges::count(state.recovery_ids, id_) > 0;
    peer.has_this_member = HasThisMember(state);
    peer.may_elect = MostVotersRun(state, answers);
    peer.moved_log = state.moved_log;
  }
}

// Only for an operator who has to choose, because this member does not respond
// to its peers while it counts.
void Recovery::CountKeysIfNeeded() {
  std::optional<DataSummary>& own = facts_.disk.data;
  const auto differs = [&own](const StartFacts::Peer& peer) {
    return peer.data && !peer.used_recovery_id &&
           LineagesDiffer(peer.data->lineage, own->lineage);
  };
  if (counted_ || !own) return;
  counted_ = std::ranges::any_of(*facts_.peers, differs) ||
             DecideStart(facts_).cause == StartPlan::Cause::kOtherLineage;
  if (!counted_) return;
  if (const Status counted = CountKeys(*context_, &*own); !counted.ok()) {
    context_->deps.logger->Warn("--recover-from: cannot count the keys",
                                {{"error", counted}});
  }
}

// The id is not enough: all members may have a copy of the same volume.
bool Recovery::HasThisMember(const PeerState& peer) const {
  return std::ranges::any_of(peer.members, [&](const auto& member) {
    return log() && member.id == log()->member &&
           ShareUrl(member.peer_urls,
                    context_->options.initial_advertise_peer_urls);
  });
}

}  // namespace strata::node::rejoin
