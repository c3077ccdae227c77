#include "node/cluster/rejoin/applicant.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "node/cluster/rejoin/old_files.h"
#include "node/directory/identity.h"
#include "node/directory/start_plan.h"
#include "node/state/removed.h"

namespace strata::node::rejoin {
namespace {

using Condition = PeerState::Condition;

constexpr size_t kMaxCallers = 16;
// How long a member listens for a cluster that its flags do not list. Members
// redial a lost peer at least twice a second, whatever their election timeout.
constexpr Duration kListenTime = std::chrono::seconds(2);

void AddUnlessKnown(const Urls& urls, std::vector<Urls>* members) {
  if (std::ranges::none_of(
          *members, [&](const Urls& known) { return ShareUrl(known, urls); })) {
    members->push_back(urls);
  }
}

// Why a peer that runs no node keeps this member from proceeding.
std::string Obstacle(const StatusOr<PeerState>& answer) {
  if (!answer.ok())
    return Format("does not answer: {}", answer.status().message());
  if (answer->condition == Condition::kForeign) {
    return "runs etcd, or a release without --auto-rejoin; start this member "
           "without that flag, after `member remove` and `member add` if it "
           "has run before";
  }
  return answer->condition == Condition::kEmpty
             ? "has no data"
             : "is waiting to rejoin an existing cluster";
}

}  // namespace

Status Applicant::Start(Done done) {
  const NodeOptions& options = context_->options;
  const Record& record = context_->record.get();
  own_urls_ = record.own_urls.empty() ? options.initial_advertise_peer_urls
                                      : record.own_urls;
  ASSIGN_OR_RETURN(listed_, ParseInitialCluster(options.initial_cluster,
                                                options.initial_cluster_token));
  if (listed_.empty()) {
    listed_.push_back(
        {.id = MakeMemberId(own_urls_, options.initial_cluster_token),
         .peer_urls = own_urls_,
         .name = options.name});
    std::ranges::sort(listed_[0].peer_urls);
  }
  if (record.phase == Record::Phase::kEmpty) {
    ASSIGN_OR_RETURN(const snapshot::MemberRecord self,
                     FindLocalMember(listed_, options.name, own_urls_));
    first_id_ = self.id;
  }
  std::vector<MemberId> ids;
  ids.reserve(listed_.size());
  for (const snapshot::MemberRecord& member : listed_) ids.push_back(member.id);
  first_cluster_ = MakeClusterId(std::move(ids));
  std::erase_if(listed_, [&](const auto& one) { return IsThisMember(one); });
  done_ = std::move(done);
  listen_until_ = context_->deps.loop->Now() + kListenTime;
  tasks_.Post([this] { Poll(); });
  return Status::Ok();
}

bool Applicant::MayFound() const {
  const Record& record = context_->record.get();
  return options_.may_found && record.phase == Record::Phase::kEmpty &&
         record.peers.empty();
}

bool Applicant::IsThisMember(const snapshot::MemberRecord& member) const {
  return member.name == context_->options.name ||
         ShareUrl(member.peer_urls, own_urls_);
}

PeerState Applicant::Describe() const {
  return {.condition = MayFound() ? Condition::kEmpty : Condition::kWaiting,
          .name = context_->options.name,
          .nonce = context_->record.get().nonce,
          .cluster = first_cluster_,
          .restores = options_.restore != Restore::kNothing &&
                      has_backup_.value_or(true)};
}

void Applicant::Dialed(const Urls& urls) {
  if (!urls.empty() && callers_.size() < kMaxCallers) {
    return AddUnlessKnown(urls, &callers_);
  }
  // A caller that cannot be queried still shows that a cluster exists.
  listen_until_ = context_->deps.loop->Now() + kListenTime;
  dialed_by_unknown_ = true;
}

// Queries the listed peers first, so that their responses line up with listed_.
void Applicant::Poll() {
  if (options_.deadline && context_->deps.loop->Now() >= *options_.deadline) {
    return done_(Status::Ok());
  }
  std::vector<Urls> asked;
  asked.reserve(listed_.size());
  for (const auto& member : listed_) asked.push_back(member.peer_urls);
  for (const Urls& urls : context_->record.get().peers) {
    AddUnlessKnown(urls, &asked);
  }
  for (const Urls& urls : callers_) AddUnlessKnown(urls, &asked);
  Survey(context_->deps.network, tasks_, asked,
         [this, asked](const Answers& answers) { Evaluate(asked, answers); });
}

void Applicant::Wait(const std::string& reason) {
  if (!reason.empty()) context_->LogWait(reason);
  const Duration quarter = context_->Timeouts(1) / 4;
  const auto jitter = static_cast<int64_t>(context_->random.Below(100));
  tasks_.After(quarter + quarter * jitter / 100, [this] { Poll(); });
}

// Whether a running member that is not listed belongs to another cluster. It
// may be dialing a reused address, so its cluster must also contain one of the
// listed peers.
bool Applicant::IsStranger(const PeerState& caller) const {
  if (caller.members.empty()) return false;
  if (MayFound() && !listed_.empty() && !HasListed(caller.members)) return true;
  return std::ranges::none_of(
      caller.members, [&](const auto& one) { return IsThisMember(one); });
}

bool Applicant::HasListed(
    const std::vector<snapshot::MemberRecord>& members) const {
  const auto same = [](const auto& member, const auto& listed) {
    return ShareUrl(member.peer_urls, listed.peer_urls) &&
           (member.name.empty() || member.name == listed.name);
  };
  return std::ranges::find_first_of(members, listed_, same) != members.end();
}

// Makes callers that are irrelevant to this member count as empty.
void Applicant::DismissCallers(const std::vector<Urls>& asked,
                               Answers* answers) {
  for (size_t i = listed_.size(); i < asked.size(); ++i) {
    if (std::ranges::count(context_->record.get().peers, asked[i]) > 0)
      continue;
    StatusOr<PeerState>& answer = (*answers)[i];
    const bool known = std::ranges::count(strangers_, asked[i]) > 0;
    const bool stranger =
        Is(answer, Condition::kRunning) ? IsStranger(*answer) : known;
    if (!stranger) std::erase(strangers_, asked[i]);
    if (stranger && !known && !listed_.empty() &&
        strangers_.size() < kMaxCallers) {
      strangers_.push_back(asked[i]);
      context_->deps.logger->Warn(
          "auto-rejoin: ignoring a caller whose cluster is not the one in "
          "--initial-cluster; if this member belongs to it, correct that flag",
          {{"caller", Join(asked[i], ",")}});
    }
    if (stranger || Is(answer, Condition::kEmpty)) {
      std::erase(callers_, asked[i]);
      answer = PeerState{.condition = Condition::kEmpty};
    }
  }
}

void Applicant::Evaluate(const std::vector<Urls>& asked, Answers answers) {
  DismissCallers(asked, &answers);
  if (std::ranges::none_of(answers, [](const StatusOr<PeerState>& answer) {
        return Is(answer, Condition::kRunning);
      })) {
    return TryToFound(asked, answers);
  }
  last_nonces_.clear();
  if (const PeerState* const fellow = FindFellowFounder(answers)) {
    return FoundIfAgreed(fellow->founders, fellow);
  }
  const StatusOr<Leader> leader = FindLeader(answers);
  if (!leader.ok()) return Wait(leader.status().message());
  ApplyTo(*leader);
}

// A running member that saw this very directory empty when it founded the
// cluster. No other sign proves that the first id is unused: a member can vote
// and acknowledge entries before the others learn that it has started.
const PeerState* Applicant::FindFellowFounder(const Answers& answers) const {
  if (!MayFound()) return nullptr;
  const PeerState* fellow = nullptr;
  for (const StatusOr<PeerState>& answer : answers) {
    if (!Is(answer, Condition::kRunning)) continue;
    const auto self = std::ranges::find(answer->members, first_id_,
                                        &snapshot::MemberRecord::id);
    // Only a copy of this directory can have published itself.
    if (self != answer->members.end() && !self->client_urls.empty()) {
      return nullptr;
    }
    if (answer->cluster == first_cluster_ &&
        std::ranges::count(answer->founders, context_->record.get().nonce) >
            0) {
      fellow = &*answer;
    }
  }
  return fellow;
}

// Two polls in a row with the same nonces prove that all listed members were
// empty at one moment, between the polls. One poll proves no such moment.
void Applicant::TryToFound(const std::vector<Urls>& asked,
                           const Answers& answers) {
  const Record& record = context_->record.get();
  const bool listening = context_->deps.loop->Now() < listen_until_;
  std::vector<uint64_t> nonces = {record.nonce};
  std::string missing;
  restoring_peers_.clear();
  for (size_t i = 0; i < answers.size(); ++i) {
    const bool listed = i < listed_.size();
    std::string obstacle = Obstacle(answers[i]);
    if (MayFound() && Is(answers[i], Condition::kEmpty)) {
      if (!listed) continue;
      nonces.push_back(answers[i]->nonce);
      if (answers[i]->restores) restoring_peers_.push_back(listed_[i].name);
      if (answers[i]->cluster == first_cluster_ &&
          answers[i]->name == listed_[i].name) {
        continue;
      }
      obstacle = "has another --name, --initial-cluster or token";
    }
    missing +=
        Format("; {}{} {}", listed ? Format("{} at ", listed_[i].name) : "",
               Join(asked[i], ","), obstacle);
  }
  if (!MayFound()) {
    if (!asked.empty() || record.phase == Record::Phase::kEmpty) {
      return Wait(
          Format("no running member of the cluster was found{}", missing));
    }
    if (listening) return Wait("");
    return done_(DataLossError(record.damage)
                     .WithHint("--auto-rejoin found no other member to copy "
                               "from; restore this member from a backup"));
  }
  if (!missing.empty()) {
    last_nonces_.clear();
    return Wait(Format("a first start needs every listed peer{}", missing));
  }
  const bool stable = std::exchange(last_nonces_, nonces) == nonces;
  const bool called = std::ranges::any_of(callers_, [&](const Urls& caller) {
    return std::ranges::count(strangers_, caller) == 0 &&
           std::ranges::none_of(
               asked, [&](const Urls& urls) { return ShareUrl(urls, caller); });
  });
  if (listening && dialed_by_unknown_) {
    return Wait(
        "a running member dials this one without giving its URL; add the "
        "other members to --initial-cluster");
  }
  if (!stable || listening || called) return Wait("");
  if (options_.check_founding == nullptr) return FoundIfAgreed(nonces, nullptr);
  options_.check_founding(
      tasks_.Bind([this, nonces](const StatusOr<Founding>& founding) {
        Checked(nonces, founding);
      }));
}

void Applicant::Checked(const std::vector<uint64_t>& founders,
                        const StatusOr<Founding>& founding) {
  if (!founding.ok()) return done_(founding.status());
  has_backup_ = founding->action != Founding::Action::kFound;
  switch (founding->action) {
    case Founding::Action::kFound:
      return FoundIfAgreed(founders, nullptr);
    case Founding::Action::kWait:
      return Wait(founding->reason);
    case Founding::Action::kRestored:
      return done_(
          context_->record.Save({.phase = Record::Phase::kStarted,
                                 .wal_dir = context_->options.wal_dir}));
  }
}

// The archive is not among the facts: either check_founding has just read it,
// or `fellow` may have written it.
void Applicant::FoundIfAgreed(const std::vector<uint64_t>& founders,
                              const PeerState* fellow) {
  const StartPlan plan = DecideStart(
      {.flags = {.auto_rejoin = true,
                 .restore_flags = options_.restore == Restore::kNamedBackup},
       .all_empty = true,
       .restoring_peers = restoring_peers_,
       .peers_founded = fellow != nullptr});
  if (plan.action != StartPlan::Action::kFound)
    return Wait(plan.status.message());
  if (fellow == nullptr) return Found(founders, std::nullopt);
  if (options_.restore != Restore::kNothing && has_backup_.value_or(true)) {
    context_->deps.logger->Warn(
        "not restoring the archive, because the peers have founded the "
        "cluster");
  }
  Found(founders, fellow->level);
}

void Applicant::Found(const std::vector<uint64_t>& founders,
                      std::optional<Level> level) {
  // As without the flag, adopt the level of running members above the default.
  if (context_->options.level || (level && *level <= Level::V3_5())) {
    level = context_->options.level;
  }
  // A sole founder cannot rule out that its earlier cluster is merely cut off.
  // Another cluster id keeps the two from ever mixing.
  if (listed_.empty()) {
    first_cluster_ = MakeClusterId({first_id_, MemberId(founders.front())});
  }
  const Status saved = context_->record.Save(
      {.phase = Record::Phase::kChosen,
       .founders = founders,
       .initial_cluster = context_->options.initial_cluster,
       .admission = {.cluster = {.id = first_cluster_, .self = first_id_},
                     .level = level}});
  if (saved.ok()) {
    context_->Count(Step::kFounded, HexId(first_cluster_.value()));
    context_->deps.logger->Info(
        "auto-rejoin: all listed members were empty; founding the cluster",
        {{"members", founders.size()}});
    if (listed_.empty()) {
      context_->deps.logger->Warn(
          "--initial-cluster lists no other member, so this is a new, empty "
          "cluster",
          {{"advice",
            "if this member has lost its data, stop it, empty its directory, "
            "and start it with --initial-cluster-state=existing. Set that once "
            "a cluster runs"}});
    }
  }
  done_(saved);
}

void Applicant::ApplyTo(const Leader& leader) {
  const Record& record = context_->record.get();
  const bool empty = record.phase == Record::Phase::kEmpty;
  if (!empty || !record.peers.empty()) {
    if (Status saved = Remember(leader); !saved.ok()) return done_(saved);
    return Send(leader, /*binding=*/empty || record.agreed);
  }
  for (const snapshot::MemberRecord& member : leader.members) {
    if (MayFound() && !HasListed(leader.members) &&
        ShareUrl(member.peer_urls, own_urls_) && !member.name.empty() &&
        member.name != context_->options.name) {
      return Wait(
          Format("the cluster at {} knows this peer URL as member {}; to take "
                 "its place, set --initial-cluster-state=existing; otherwise "
                 "remove it from that cluster, or use another URL",
                 Join(leader.urls, ","), Printable(member.name)));
    }
  }
  // Stored peers rule out a founding, so first ask if the leader would agree.
  Send(leader, /*binding=*/false);
}

// After the old id is removed no member dials this one, so it stores where the
// cluster is, and its role there.
Status Applicant::Remember(const Leader& leader) {
  const Record& saved = context_->record.get();
  Record record = saved;
  record.peers.clear();
  for (const snapshot::MemberRecord& member : leader.members) {
    if (IsThisMember(member)) {
      record.learner = member.is_learner && !member.becomes_voter;
    } else {
      record.peers.push_back(member.peer_urls);
    }
  }
  AddUnlessKnown(leader.urls, &record.peers);
  if (record.peers == saved.peers && record.learner == saved.learner) {
    return Status::Ok();
  }
  return context_->record.Save(record);
}

void Applicant::Send(const Leader& leader, bool binding) {
  const Record& record = context_->record.get();
  context_->deps.network->Apply(
      leader.urls,
      {.name = context_->options.name,
       .peer_urls = own_urls_,
       .token = context_->options.initial_cluster_token,
       .nonce = record.nonce,
       .learner = record.learner,
       .binding = binding},
      tasks_.Bind([this, leader, binding](const StatusOr<Admission>& reply) {
        Answered(leader, binding, reply);
      }));
}

void Applicant::Answered(const Leader& leader, bool binding,
                         const StatusOr<Admission>& reply) {
  if (reply.ok() && binding) return done_(Accept(*reply));
  Record record = context_->record.get();
  if (!binding && record.phase == Record::Phase::kEmpty &&
      (reply.ok() || IsMemberRemoved(reply.status()))) {
    // "Removed" means that there is no old id to replace.
    const Status saved = reply.ok() ? Remember(leader) : Status::Ok();
    return saved.ok() ? Send(leader, /*binding=*/true) : done_(saved);
  }
  if (IsMemberRemoved(reply.status())) return done_(reply.status());
  if (reply.ok()) {
    context_->deps.logger->Info(
        "auto-rejoin: the leader agrees to replace this member");
    record.agreed = true;
  } else if (reply.status().code() == Code::kAlreadyExists) {
    record.nonce = context_->NewNonce();  // the record is an old copy
  } else {
    context_->Count(Step::kRefused, reply.status().message());
    return Wait(Format("the leader has not admitted this member: {}",
                       reply.status().message()));
  }
  if (const Status saved = context_->record.Save(record); !saved.ok()) {
    return done_(saved);
  }
  Poll();
}

Status Applicant::Accept(const Admission& admission) {
  if (admission.cluster.self == MemberId() ||
      admission.cluster.members.empty()) {
    return InvalidArgumentError("the leader's rejoin response has no id");
  }
  const Record& old = context_->record.get();
  Record record{.phase = Record::Phase::kChosen,
                .diverged = old.diverged,
                .admission = admission,
                .wal_dir = old.wal_dir};
  Env* const env = context_->deps.env;
  ASSIGN_OR_RETURN(const Contents contents,
                   Inspect(env, context_->options, old.wal_dir));
  if (contents != Contents::kNothing) {
    ASSIGN_OR_RETURN(record.set_aside, NextSet(env, context_->options));
  }
  RETURN_IF_ERROR(context_->record.Save(record));
  // One that has seen all members empty has waited for this cluster's restore.
  if (options_.restore == Restore::kNamedBackup && !has_backup_.has_value()) {
    context_->deps.logger->Warn(
        "not restoring, because the cluster runs already; this member copies "
        "its data");
  }
  context_->Count(Step::kAdmitted, HexId(admission.cluster.self.value()));
  context_->deps.logger->Info(
      "auto-rejoin: admitted under a new id, without a vote",
      {{"member-id", HexId(admission.cluster.self.value())},
       {"cluster-id", HexId(admission.cluster.id.value())}});
  return Status::Ok();
}

}  // namespace strata::node::rejoin
