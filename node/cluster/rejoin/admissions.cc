#include "node/cluster/rejoin/admissions.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "node/directory/identity.h"
#include "node/state/removed.h"

namespace strata::node::rejoin {
namespace {

constexpr size_t kMaxPending = 8;
constexpr size_t kMaxUrls = 16;
// In election timeouts: how long consent is reserved for a member that has yet
// to stop; the least time between two replacements of one name; and how long a
// member must be silent before the leader stops waiting for it.
constexpr int kTurnTimeouts = 10;
constexpr int kRepeatTimeouts = 30;
constexpr int kSilentTimeouts = 60;

std::string Label(const snapshot::MemberRecord& member) {
  return Format(
      "member {} ({})", HexId(member.id.value()),
      member.name.empty() ? Join(member.peer_urls, ",") : member.name);
}

// The member that the applicant used to be: the one at its URLs, or else the
// one with its name.
StatusOr<std::optional<snapshot::MemberRecord>> FindOld(
    const snapshot::Membership& membership, const Application& application) {
  std::vector<snapshot::MemberRecord> at_urls;
  std::vector<snapshot::MemberRecord> named;
  for (const auto& [id, member] : membership.members) {
    if (ShareUrl(member.peer_urls, application.peer_urls)) {
      at_urls.push_back(member);
    }
    if (member.name == application.name) named.push_back(member);
  }
  const auto& found = at_urls.empty() ? named : at_urls;
  if (found.empty()) return std::optional<snapshot::MemberRecord>();
  if (found.size() == 1) return std::optional(found[0]);
  return FailedPreconditionError(
      Format("both {} and {} match this name or these peer URLs; remove the "
             "one that is lost",
             Label(found[0]), Label(found[1])));
}

bool RunsAs(const StatusOr<PeerState>& answer, MemberId id) {
  return Is(answer, PeerState::Condition::kForeign) ||
         (Is(answer, PeerState::Condition::kRunning) && answer->id == id);
}

// Confirms that the request is current, and that the cluster can reach the
// applicant. A delayed request finds another nonce, or a running member.
Status CheckApplicant(const Application& application,
                      const StatusOr<PeerState>& answer) {
  const std::string urls = Join(application.peer_urls, ",");
  if (!answer.ok()) {
    return UnavailableError(
        Format("the leader cannot reach the new member at {}: {}", urls,
               answer.status().message()));
  }
  if (answer->nonce == application.nonce) return Status::Ok();
  return FailedPreconditionError(
      Format("another process answers at {}; stop it, or correct the peer URLs",
             urls));
}

}  // namespace

void Admissions::Apply(const Application& application, bool certified,
                       Reply reply) {
  const auto pending = std::make_shared<Case>(
      Case{.application = application,
           .certified = certified,
           .reply = std::move(reply),
           .id = MakeMemberId(application.peer_urls,
                              "rejoin-" + HexId(application.nonce))});
  if (++pending_ > kMaxPending) {
    return Finish(pending, UnavailableError("too many rejoin requests"));
  }
  if (const Status valid = CheckRequest(*pending); !valid.ok()) {
    return Finish(pending, valid);
  }
  // The barrier proves that there is a quorum and that the members are current.
  open_.node->ReadIndex(tasks_.Bind([this, pending](const Status& read) {
    if (read.ok()) return Examine(pending);
    Finish(pending, UnavailableError(Format("the leader has no quorum: {}",
                                            read.message())));
  }));
}

Status Admissions::CheckRequest(const Case& pending) const {
  const Application& application = pending.application;
  Node* const node = open_.node;
  if (application.name.empty() || application.peer_urls.empty() ||
      application.peer_urls.size() > kMaxUrls ||
      (application.running_as == MemberId() ? application.nonce == 0
                                            : application.binding)) {
    return InvalidArgumentError("the rejoin request is invalid");
  }
  const bool invited = std::ranges::any_of(
      context_->orders.invited, [&](const snapshot::MemberRecord& peer) {
        return peer.name == application.name &&
               std::is_permutation(peer.peer_urls.begin(), peer.peer_urls.end(),
                                   application.peer_urls.begin(),
                                   application.peer_urls.end());
      });
  if (node->auth()->store().enabled() && !pending.certified && !invited) {
    return Status(Code::kPermissionDenied,
                  "authentication is enabled, so a member needs a verified "
                  "peer certificate to rejoin; set --peer-client-cert-auth and "
                  "--peer-trusted-ca-file, or replace the member by hand. Just "
                  "after a recovery, it is enough to move the leadership back "
                  "to the recovered member");
  }
  if (application.token != context_->options.initial_cluster_token) {
    return FailedPreconditionError(
        "--initial-cluster-token differs from the leader's; give all members "
        "of a cluster the same token");
  }
  if (node->replication().leader != node->member_id()) {
    return UnavailableError("the leader has changed");
  }
  if (!node->CheckDamage().ok()) {
    return UnavailableError("the leader's database is damaged");
  }
  return Status::Ok();
}

void Admissions::Examine(const CasePtr& pending) {
  if (const Status valid = CheckRequest(*pending); !valid.ok()) {
    return Finish(pending, valid);
  }
  const snapshot::Membership& membership = pending->membership =
      open_.node->membership();
  if (std::ranges::count(membership.removed, pending->id) > 0) {
    return Finish(pending, MemberRemovedError());
  }
  if (const auto known = membership.members.find(pending->id);
      known != membership.members.end()) {
    // The reply to an earlier request was lost, unless the id has been used.
    if (known->second.name.empty() && known->second.is_learner) {
      return Finish(pending, Admit(pending->id));
    }
    return Finish(pending,
                  Status(Code::kAlreadyExists,
                         Format("{} has run before", Label(known->second))));
  }
  const auto old = FindOld(membership, pending->application);
  if (!old.ok()) return Finish(pending, old.status());
  pending->old = *old;
  if (!pending->old && !pending->application.binding) {
    return Finish(pending, MemberRemovedError());
  }
  if (CorruptMembers(*open_.node).empty()) return AskMembers(pending);
  // The new member copies the leader's keys, which must not tip the balance.
  CompareHashes(open_, tasks_, [this, pending](const HashVote& vote) {
    if (vote.in_majority) return AskMembers(pending);
    Finish(pending, FailedPreconditionError(
                        "the CORRUPT alarm is raised, and no quorum of members "
                        "has the leader's hash"));
  });
}

void Admissions::AskMembers(const CasePtr& pending) {
  std::vector<MemberId> ids;
  std::vector<Urls> urls;
  for (const auto& [id, member] : pending->membership.members) {
    if (id == open_.node->member_id()) continue;
    ids.push_back(id);
    urls.push_back(member.peer_urls);
  }
  urls.push_back(pending->application.peer_urls);
  Survey(context_->deps.network, tasks_, urls,
         [this, pending, ids](const Answers& answers) {
           for (size_t i = 0; i < ids.size(); ++i) {
             pending->answers.emplace(ids[i], answers[i]);
           }
           const Status current =
               CheckApplicant(pending->application, answers.back());
           if (!current.ok()) return Finish(pending, current);
           Decide(pending);
         });
}

void Admissions::Decide(const CasePtr& pending) {
  Status verdict = CheckRequest(*pending);
  if (verdict.ok() &&
      open_.node->membership().members != pending->membership.members) {
    verdict = UnavailableError("the members have just changed");
  }
  if (verdict.ok()) verdict = CheckOldIsGone(*pending);
  if (verdict.ok()) verdict = CheckQuorum(*pending);
  if (verdict.ok()) verdict = CheckTurn(*pending);
  if (!verdict.ok()) return Finish(pending, verdict);
  turn_ = pending->application.name;
  turn_end_ = context_->deps.loop->Now() + context_->Timeouts(kTurnTimeouts);
  if (!pending->application.binding) return Finish(pending, Admission());
  changing_ = true;
  if (pending->old) return RemoveOld(pending);
  AddNew(pending);
}

bool Admissions::HasBeenSilent(MemberId id) {
  const Time now = context_->deps.loop->Now();
  const Time since = silent_since_.try_emplace(id, now).first->second;
  if (!watching_) WatchSilentMembers();
  return now >= since + context_->Timeouts(kSilentTimeouts);
}

// A member may return between two applications, which ends its silence.
void Admissions::WatchSilentMembers() {
  watching_ = !silent_since_.empty();
  if (!watching_) return;
  tasks_.After(context_->options.heartbeat_interval, [this] {
    const snapshot::Membership membership = open_.node->membership();
    std::erase_if(silent_since_, [&](const auto& silent) {
      return !membership.members.contains(silent.first) ||
             open_.transport->Active(silent.first);
    });
    WatchSilentMembers();
  });
}

Status Admissions::CheckOldIsGone(const Case& pending) {
  if (!pending.old) return Status::Ok();
  const MemberId old = pending.old->id;
  if (old != open_.node->member_id()) {
    if (old == pending.application.running_as) return Status::Ok();
    if (!RunsAs(pending.answers.at(old), old) &&
        !open_.transport->Active(old)) {
      // A member at other URLs may only be restarting.
      if (ShareUrl(pending.old->peer_urls, pending.application.peer_urls) ||
          HasBeenSilent(old)) {
        return Status::Ok();
      }
      return UnavailableError(
          Format("{} has other peer URLs, and may yet come back",
                 Label(*pending.old)));
    }
  }
  silent_since_.erase(old);
  return FailedPreconditionError(Format(
      "{} still answers; stop that process, or give this one another --name",
      Label(*pending.old)));
}

Status Admissions::CheckQuorum(const Case& pending) const {
  size_t voters = 0;
  size_t up = 0;
  bool has_learner = false;
  bool all_strata = true;
  std::vector<std::string> down;
  for (const auto& [id, member] : pending.membership.members) {
    const bool is_old = pending.old && pending.old->id == id;
    if (!member.is_learner) ++voters;
    if (is_old) continue;
    has_learner |= member.is_learner;
    if (id == open_.node->member_id()) {
      ++up;
      continue;
    }
    const StatusOr<PeerState>& answer = pending.answers.at(id);
    if (member.is_learner) continue;
    all_strata &= answer.ok() && !Is(answer, PeerState::Condition::kForeign);
    if (RunsAs(answer, id) && open_.transport->Active(id)) {
      ++up;
    } else {
      down.push_back(Label(member));
    }
  }
  if (up <= voters / 2) {
    return UnavailableError(Format(
        "only {} of {} voters would remain, which is no quorum{}", up, voters,
        down.empty() ? "" : Format("; not running: {}", Join(down, ","))));
  }
  // An etcd member would refuse a second learner, and so disagree with others.
  if (has_learner && !all_strata) {
    return UnavailableError(
        "the cluster has a learner, and a second one is allowed only while all "
        "voters are known to run Strata");
  }
  return Status::Ok();
}

Status Admissions::CheckTurn(const Case& pending) {
  const std::string& name = pending.application.name;
  const Time now = context_->deps.loop->Now();
  if (changing_ || (now < turn_end_ && turn_ != name)) {
    return UnavailableError(
        Format("{} is rejoining; one member at a time", turn_));
  }
  std::erase_if(admitted_, [&](const auto& admitted) {
    return now >= admitted.second + context_->Timeouts(kRepeatTimeouts);
  });
  if (pending.old && admitted_.contains(name)) {
    return UnavailableError(Format("{} has just been replaced", name));
  }
  // Replacing a learner does not change which voters are missing.
  if (pending.old && pending.old->is_learner) return Status::Ok();
  for (const auto& [id, answer] : pending.answers) {
    const snapshot::MemberRecord& member = pending.membership.members.at(id);
    if (!member.becomes_voter) continue;
    if (RunsAs(answer, id)) silent_since_.erase(id);
    if (!HasBeenSilent(id)) {
      return UnavailableError(
          Format("{} is catching up; one member at a time", Label(member)));
    }
  }
  return Status::Ok();
}

void Admissions::RemoveOld(const CasePtr& pending) {
  open_.node->RemoveMember(
      pending->old->id, tasks_.Bind([this, pending](const auto& members) {
        if (!members.ok()) {
          changing_ = false;
          return Finish(pending,
                        UnavailableError(Format("cannot remove the old id: {}",
                                                members.status().message())));
        }
        context_->Count(Step::kMemberRemoved, Label(*pending->old));
        context_->deps.logger->Warn(
            "auto-rejoin: removed the old id of a member that lost its data",
            {{"name", pending->application.name},
             {"member-id", HexId(pending->old->id.value())}});
        AddNew(pending);
      }));
}

void Admissions::AddNew(const CasePtr& pending) {
  const bool stays_learner =
      pending->old ? pending->old->is_learner && !pending->old->becomes_voter
                   : pending->application.learner;
  snapshot::MemberRecord member{.id = pending->id,
                                .peer_urls = pending->application.peer_urls,
                                .is_learner = true,
                                .becomes_voter = !stays_learner};
  std::ranges::sort(member.peer_urls);
  open_.node->AddLearner(member, tasks_.Bind([this,
                                              pending](const auto& members) {
    changing_ = false;
    if (!members.ok()) {
      return Finish(pending,
                    UnavailableError(Format("cannot add the new id: {}",
                                            members.status().message())));
    }
    turn_end_ = {};
    admitted_[pending->application.name] = context_->deps.loop->Now();
    context_->Count(Step::kMemberAdded, pending->application.name);
    context_->deps.logger->Info("auto-rejoin: added a member without a vote",
                                {{"name", pending->application.name},
                                 {"member-id", HexId(pending->id.value())}});
    Finish(pending, Admit(pending->id));
  }));
}

Admission Admissions::Admit(MemberId id) const {
  const snapshot::Membership membership = open_.node->membership();
  Admission admission{.cluster = {.id = open_.node->cluster_id(), .self = id},
                      .level = open_.node->level()};
  for (const auto& [other, member] : membership.members) {
    admission.cluster.members.push_back(member);
  }
  const auto level = Level::OfClusterVersion(membership.cluster_version);
  if (level.ok() && membership.cluster_version != kLeastVersion) {
    admission.level = *level;
  }
  return admission;
}

void Admissions::Finish(const CasePtr& pending,
                        const StatusOr<Admission>& result) {
  --pending_;
  if (!result.ok()) {
    context_->Count(Step::kRequestRefused, result.status().message());
  }
  if (!result.ok() && result.status() != last_refusal_) {
    context_->deps.logger->Warn("auto-rejoin: refused a request",
                                {{"name", Printable(pending->application.name)},
                                 {"reason", result.status().message()}});
  }
  last_refusal_ = result.status();
  pending->reply(result);
}

}  // namespace strata::node::rejoin
