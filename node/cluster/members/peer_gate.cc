#include "node/cluster/members/peer_gate.h"

#include <algorithm>
#include <chrono>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/strings.h"
#include "node/cluster/members/key_comparison.h"
#include "node/directory/identity.h"

namespace strata::node {
namespace {

// A call makes this member dial the caller's URLs, and a process that runs
// there responds within this time.
constexpr Duration kDialPatience = std::chrono::seconds(1);
// Longer than the stream from a dead process takes to time out.
constexpr Duration kLastingRefusal = std::chrono::seconds(9);
constexpr Duration kRefusalLogInterval = std::chrono::seconds(10);
// A peer with a damaged database never returns its hash.
constexpr int kComparisonAttempts = 3;

uint64_t HashOfUrls(const std::optional<snapshot::MemberRecord>& member) {
  return member ? crc32c::Value(Join(member->peer_urls, ",")) : 0;
}

void LogComparison(Logger* logger, MemberId peer, Revision revision,
                   const Agreement& found) {
  const LogField id("remote-peer-id", HexId(peer.value()));
  if (found.equal.empty() && found.different.empty()) {
    return logger->Warn(
        "accepting a peer whose lineage is unproven: the key hashes are not "
        "comparable",
        {id});
  }
  logger->Info("compared keys with a peer whose lineage is unproven",
               {id,
                {"revision", revision.value()},
                {"result", found.equal.empty() ? "different" : "equal"}});
}

Status InvalidGreeting() { return InvalidArgumentError("invalid greeting"); }

Status Unverified(MemberId member, std::string_view why) {
  return Status(
      Code::kUnauthenticated,
      Format("the caller has not responded at the peer URLs of member {}{}",
             HexId(member.value()), why));
}

}  // namespace

PeerGate::PeerGate(MemberContext* member, const engine::Store* store,
                   QuorumWitness* witness)
    : member_(member), store_(store), witness_(witness) {
  const NodeOptions& options = member->options;
  if (options.initial_cluster.empty()) return;
  const auto listed = ParseInitialCluster(options.initial_cluster,
                                          options.initial_cluster_token);
  if (!listed.ok()) return;  // an existing member ignores the flag
  for (const snapshot::MemberRecord& peer : *listed) {
    if (peer.name == options.name) continue;
    listed_urls_.insert(listed_urls_.end(), peer.peer_urls.begin(),
                        peer.peer_urls.end());
  }
}

bool PeerGate::ListsOtherCluster() const {
  if (listed_urls_.empty()) return false;
  const snapshot::Membership membership = member_->cluster.membership();
  // A joining member knows only part of the cluster until it finds itself.
  if (!membership.members.contains(member_->self)) return false;
  return std::ranges::none_of(membership.members, [this](const auto& known) {
    const std::vector<std::string>& urls = known.second.peer_urls;
    return std::ranges::find_first_of(urls, listed_urls_) != urls.end();
  });
}

bool PeerGate::IsConnected(MemberId member) const {
  const auto stream = connected_.find(member);
  return stream != connected_.end() && stream->second == last_tick_;
}

Greeting PeerGate::Own(MemberId to) const {
  const Time now = member_->world.loop->Now();
  const auto peer = processes_.find(to);
  const bool connected = peer != processes_.end() && IsConnected(to);
  return {.process = member_->history.process(),
          .receiver_process = connected ? peer->second.greeting.process
                                        : stand_ins_.Running(to, now),
          .urls = HashOfUrls(member_->cluster.Find(member_->self)),
          .has_leader = last_tick_ ? has_leader_
                                   : member_->cluster.IsAlone(member_->self),
          .removed = member_->cluster.IsRemoved(to) ? to : MemberId(),
          .member = member_->self,
          .wall_millis = ToWallMillis(member_->world.loop->WallNow()),
          .disproved = disproved_,
          .lists_other_cluster = ListsOtherCluster(),
          .term = term_,
          .last_index = last_index_,
          .outdated_process = stand_ins_.Outdated(to),
          .history = member_->history.history()};
}

std::string PeerGate::Greet(MemberId to) const {
  const MutexLock lock(&mutex_);
  return EncodeGreeting(Own(to));
}

Status PeerGate::Dialed(MemberId member, std::string_view greeting) {
  const std::optional<Greeting> theirs = DecodeGreeting(greeting);
  const MutexLock lock(&mutex_);
  const bool related =
      theirs && Relate(Own(member), *theirs) != Relation::kForeign;
  // Members that have swapped addresses respond at each other's URLs.
  const bool other_member =
      related && theirs->member != MemberId() && theirs->member != member;
  if (!theirs || other_member) {
    processes_.erase(member);
    return theirs || greeting.empty() ? Status::Ok() : InvalidGreeting();
  }
  if (related && stand_ins_.Outdates(member, *theirs))
    return CheckCaller(member, *theirs);
  stand_ins_.Dismiss(member);
  Process& process = processes_[member];
  if (process.greeting.process != theirs->process) {
    process = Process();
    process.greeting = *theirs;
  }
  return Judge(member, *theirs);
}

Status PeerGate::Called(MemberId member, std::string_view greeting) {
  std::optional<Greeting> theirs =
      greeting.empty() ? Greeting() : DecodeGreeting(greeting);
  if (!theirs) return InvalidGreeting();
  // Peers call a removed member for a while, and its replacement may listen at
  // the same URLs by then.
  if (theirs->removed != member_->self) theirs->removed = MemberId();
  const MutexLock lock(&mutex_);
  if (!greeting.empty()) RETURN_IF_ERROR(Judge(member, *theirs));
  return CheckCaller(member, *theirs);
}

Status PeerGate::CheckCaller(MemberId member, const Greeting& theirs) {
  if (stand_ins_.Outdates(member, theirs)) {
    Status refusal = FailedPreconditionError(
        Format("another process has since voted or acknowledged entries as "
               "member {}, which this one lacks",
               HexId(member.value())));
    Warn(member, refusal);
    return refusal;
  }
  const auto known = processes_.find(member);
  const bool greets = known != processes_.end();
  if (theirs.process == (greets ? known->second.greeting.process : 0))
    return Status::Ok();
  const auto record = member_->cluster.Find(member);
  if (!record) return Status::Ok();  // added by an entry that this member lacks
  // Or moved by one, and it may be the leader that has to send it.
  if (!(greets && IsConnected(member)) && theirs.urls != HashOfUrls(record) &&
      theirs.history.applied > member_->history.history().applied) {
    return Status::Ok();
  }
  return CheckStandIn(member, theirs);
}

Status PeerGate::CheckStandIn(MemberId member, const Greeting& theirs) {
  const Time now = member_->world.loop->Now();
  const auto known = processes_.find(member);
  const auto stream = connected_.find(member);
  const bool responds =
      IsConnected(member) ||
      (stream != connected_.end() && IsRecent(stream->second)) ||
      (known != processes_.end() && IsRecent(known->second.heard));
  if (responds || !stand_ins_.IsAdmitted(member, theirs.process)) {
    const Duration waited = stand_ins_.Wait(member, theirs.process, now);
    Status refusal;
    if (responds || stand_ins_.Running(member, now) != 0) {
      refusal = Unverified(member, ", and another process runs as that member");
    } else if (theirs.lists_other_cluster) {
      refusal = Unverified(member,
                           ", and its --initial-cluster lists only peers that "
                           "are not in this cluster");
    } else if (waited < kDialPatience) {
      refusal = Unverified(member, " yet");
    }
    if (waited > kLastingRefusal && !refusal.ok()) Warn(member, refusal);
    RETURN_IF_ERROR(refusal);
    processes_.erase(member);
  }
  stand_ins_.Admit(member, theirs, now);
  ever_stood_in_ = true;
  return Status::Ok();
}

Status PeerGate::Heard(MemberId member, const Greeting& theirs) {
  const MutexLock lock(&mutex_);
  return Judge(member, theirs);
}

void PeerGate::Promised(MemberId member, Term term) {
  if (!ever_stood_in_) return;
  const MutexLock lock(&mutex_);
  stand_ins_.Promised(member, term);
}

// Only the process at the member's URLs leaves a trace, so a caller cannot
// disturb the member that it claims to be. A stand-in's keys cannot be fetched,
// but it compares them itself before it sends a message.
Status PeerGate::Judge(MemberId member, const Greeting& theirs) {
  const Greeting own = Own(member);
  Relation relation = Relate(own, theirs);
  if (relation != Relation::kForeign && theirs.wall_millis > own.wall_millis)
    clock_lead_ = std::max(clock_lead_, theirs.wall_millis - own.wall_millis);
  const auto known = processes_.find(member);
  if (known != processes_.end() &&
      known->second.greeting.process == theirs.process) {
    Update(theirs, relation, &known->second);
    relation = known->second.relation;
    if (relation == Relation::kUnproven)
      return UnavailableError("the members are comparing their keys");
  }
  if (relation != Relation::kForeign) return Status::Ok();
  Status refusal = FailedPreconditionError(DescribeMismatch(member, theirs));
  if (theirs.disproved != 0 && theirs.disproved == own.history.lineage.id) {
    rival_ = {member, theirs.history.revision, member_->world.loop->Now()};
    LogReport();
  } else if (disproved_ == 0 || disproved_ != theirs.history.lineage.id) {
    Warn(member, refusal);
  }
  return refusal;
}

void PeerGate::Update(const Greeting& theirs, Relation relation,
                      Process* process) {
  const Lineage& lineage = theirs.history.lineage;
  if (lineage.id != process->greeting.history.lineage.id)
    process->forced.reset();
  process->greeting = theirs;
  process->heard = member_->world.loop->Now();
  if (theirs.receiver_process == 0 ||
      theirs.receiver_process == member_->history.process()) {
    process->sees_other_since.reset();
  } else if (!process->sees_other_since) {
    process->sees_other_since = process->heard;
  }
  // A greeting that was delayed makes the forcing seem later than it was.
  process->forced = std::min(process->forced.value_or(Time::max()),
                             process->heard - AgeOfForcing(theirs));
  Keys& keys = process->keys;
  if (relation == Relation::kSame) keys = Keys::kAccepted;
  if (relation == Relation::kUnproven) {
    if (keys == Keys::kUnchecked) keys = Keys::kWanted;
    if (keys == Keys::kAccepted) relation = Relation::kSame;
    if (keys == Keys::kDifferent) relation = Relation::kForeign;
  }
  // The proof may later drop out of the epochs that the members remember.
  if (relation == Relation::kForeign) keys = Keys::kDifferent;
  process->relation = relation;
  if (relation != Relation::kSame) ever_refused_ = true;
}

bool PeerGate::Refuses(MemberId member) const {
  if (!ever_refused_) return false;
  const MutexLock lock(&mutex_);
  const auto known = processes_.find(member);
  return known != processes_.end() && known->second.relation != Relation::kSame;
}

std::vector<MemberId> PeerGate::Admitted() const {
  const MutexLock lock(&mutex_);
  std::vector<MemberId> admitted;
  for (const auto& [id, process] : processes_) {
    if (process.relation == Relation::kSame) admitted.push_back(id);
  }
  return admitted;
}

std::string PeerGate::DescribeMismatch(MemberId member,
                                       const Greeting& theirs) const {
  const std::string self = HexId(member_->self.value());
  const std::string peer = HexId(member.value());
  const auto known = processes_.find(member);
  if (known != processes_.end() && known->second.hashes_differ_at &&
      known->second.greeting.process == theirs.process) {
    return Format(
        "lineage mismatch: members {} and {} have different key hashes at "
        "revision {}; compare all members with `stratactl endpoint hashkv`",
        self, peer, known->second.hashes_differ_at->value());
  }
  const History own = member_->history.history();
  const bool forked =
      own.lineage.id != 0 && own.lineage.id == theirs.history.lineage.id;
  return Format(
      "lineage mismatch: member {} has {}, and member {} has {}{}", self,
      DescribeHistory(own), peer, DescribeHistory(theirs.history),
      forked ? "; the logs have forked, as after a rollback of disks" : "");
}

void PeerGate::Warn(MemberId member, const Status& why) {
  const Time now = member_->world.loop->Now();
  if (warned_ && now - *warned_ < kRefusalLogInterval) return;
  warned_ = now;
  member_->world.logger->Warn("refused a peer",
                              {{"remote-peer-id", HexId(member.value())},
                               {"error", why},
                               {"advice",
                                "stop the process that has the wrong data "
                                "directory; see docs/recovery.md"}});
}

// A compaction during a rolling upgrade makes the hashes incomparable, so that
// is no reason to refuse. DivergenceCheck compares them again later.
void PeerGate::CheckKeys(MemberId member, const Greeting& theirs) {
  const Revision common = std::min(store_->revision(), theirs.history.revision);
  CompareKeys(
      member_, store_, {member}, common,
      [this, member, common, id = theirs.process](const Agreement& found) {
        const bool differ = !found.different.empty();
        const MutexLock lock(&mutex_);
        const auto known = processes_.find(member);
        if (known == processes_.end()) return;
        Process& process = known->second;
        if (process.greeting.process != id || process.keys != Keys::kComparing)
          return;
        if (found.failed &&
            ++process.failed_comparisons < kComparisonAttempts) {
          process.keys = Keys::kUnchecked;  // until its next greeting
          return;
        }
        LogComparison(member_->world.logger, member, common, found);
        if (differ) process.hashes_differ_at = common;
        process.keys = differ ? Keys::kDifferent : Keys::kAccepted;
        process.relation = differ ? Relation::kForeign : Relation::kSame;
      });
}

void PeerGate::SetPosition(Term term, LogIndex last_index) {
  const MutexLock lock(&mutex_);
  term_ = term;
  last_index_ = last_index;
  disproved_ = witness_->announced();
  witness_->NoteClockLead(clock_lead_);
}

Status PeerGate::Tick(MemberId leader) {
  // The transport calls this object, so it is not called under the lock.
  std::vector<MemberId> connected;
  for (const auto& [id, peer] : member_->cluster.membership().members) {
    if (member_->world.transport->Reaches(id) && !Refuses(id))
      connected.push_back(id);
  }
  const MutexLock lock(&mutex_);
  const Time now = member_->world.loop->Now();
  const auto removed = [this](const auto& known) {
    return member_->cluster.IsRemoved(known.first);
  };
  std::erase_if(processes_, removed);
  std::erase_if(connected_, removed);
  stand_ins_.ForgetIf(removed);
  for (const MemberId id : connected) connected_[id] = now;
  for (auto& [id, process] : processes_) {
    if (process.keys != Keys::kWanted) continue;
    process.keys = Keys::kComparing;
    CheckKeys(id, process.greeting);
  }
  last_tick_ = now;
  has_leader_ = leader != MemberId();
  if (has_leader_) leader_seen_ = now;
  RETURN_IF_ERROR(CheckForcings());
  LogReport();
  return CheckBelonging();
}

}  // namespace strata::node
