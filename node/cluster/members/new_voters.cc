#include "node/cluster/members/new_voters.h"

#include <chrono>
#include <optional>

#include "base/bytes.h"
#include "base/strings.h"
#include "node/cluster/members/leader_client.h"
#include "raft/shell/transport.h"

namespace strata::node {
namespace {

// A new voter has caught up if it lacks at most this many entries, which a
// leader sends in one batch. If it lacked more, the others would wait for its
// vote.
constexpr uint64_t kNearlyAll = 1000;

// How long a new voter may be silent before the first warning, and the interval
// between later warnings.
constexpr Duration kFirstWarning = std::chrono::seconds(5);
constexpr Duration kNextWarning = std::chrono::seconds(30);

}  // namespace

void NewVoters::Watch(Term term) {
  if (member_->EstablishedTerm() != term) return;
  const snapshot::Membership membership = member_->cluster.membership();
  const auto removed = [&](const auto& entry) {
    return !membership.members.contains(entry.first);
  };
  std::erase_if(next_warnings_, removed);
  std::erase_if(next_attempts_, removed);
  for (const auto& [id, member] : membership.members) {
    if (member.is_learner) LookAt(member);
  }
  member_->timers.After(member_->options.heartbeat_interval,
                        [this, term] { Watch(term); });
}

// A learner that has not started or is silent stays a learner. So does one
// whose promotion is refused, because another change is not applied yet.
void NewVoters::LookAt(const snapshot::MemberRecord& learner) {
  if (!learner.becomes_voter && !member_->options.auto_promote_learners) return;
  if (learner.name.empty() || !member_->world.transport->Active(learner.id)) {
    if (learner.becomes_voter) WarnOfSilence(learner);
    return;
  }
  if (learner.becomes_voter && !HasCaughtUp(learner.id)) return;
  const Time now = member_->world.loop->Now();
  Time& next = next_attempts_[learner.id];
  if (now < next) return;
  next = now + member_->options.election_timeout;
  changes_->PromoteAsLeader(
      learner.id, [logger = member_->world.logger, id = learner.id](
                      const StatusOr<snapshot::Membership>& promoted) {
        if (!promoted.ok()) return;
        logger->Info("promoted a learner", {{"member-id", HexId(id.value())}});
      });
}

bool NewVoters::HasCaughtUp(MemberId id) const {
  const std::optional<LogIndex> match = consensus_->MatchOf(id);
  return match && *match + kNearlyAll >= consensus_->last_index();
}

// The client that added the member believes it votes, but its URL may be wrong.
void NewVoters::WarnOfSilence(const snapshot::MemberRecord& learner) {
  const Time now = member_->world.loop->Now();
  Time& next =
      next_warnings_.try_emplace(learner.id, now + kFirstWarning).first->second;
  LeaderClient* const client = member_->world.leader_client;
  if (now < next || client == nullptr) return;
  next = now + kNextWarning;
  client->LookAt(learner.peer_urls, [logger = member_->world.logger,
                                     learner](const Status& status) {
    logger->Warn(
        "a new member is unreachable; it becomes a voter once it has caught up",
        {{"member-id", HexId(learner.id.value())},
         {"peer-urls", Join(learner.peer_urls, ",")},
         {"why", status.ok() ? "a different member responds at these URLs"
                             : status.ToString()}});
  });
}

}  // namespace strata::node
