#include "server/members/peer_gate.h"

#include <algorithm>
#include <chrono>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/strings.h"
#include "server/members/key_comparison.h"
#include "server/state/removed.h"

namespace strata::server {
namespace {

// A refused peer dials again within a second, so an older greeting is from a
// process that has exited.
constexpr Duration kGreetingLifetime = std::chrono::seconds(3);
// Longer than a peer takes to notice that this member's last process has died.
constexpr Duration kCopyPatience = std::chrono::seconds(10);
constexpr Duration kRefusalLogInterval = std::chrono::seconds(10);
// A member that had a leader stops only after this many election timeouts
// without one: an election must not let a foreign peer end a working cluster.
constexpr int kLeaderlessTimeouts = 5;
// A peer with a damaged database never returns its hash.
constexpr int kComparisonAttempts = 3;

constexpr char kReplaceAdvice[] =
    ". Its data is unchanged. If the peers have the right data, move this "
    "member's data directory away and "
    "replace the member; with --auto-rejoin a restart then does that. "
    "Otherwise see docs/identity.md";

uint64_t HashOfUrls(const std::optional<snapshot::MemberRecord>& member) {
  return member ? crc32c::Value(JoinCommas(member->peer_urls)) : 0;
}

bool HasLeftBehind(const Greeting& theirs, const Lineage& own) {
  const Lineage& lineage = theirs.history.lineage;
  if (own.id != 0) return Supersedes(lineage, own);
  return lineage.origin == Origin::kForced && theirs.removed != MemberId();
}

void LogComparison(Logger* logger, MemberId peer, Revision revision,
                   const Agreement& found) {
  const LogField id("remote-peer-id", HexId(peer.value()));
  if (found.equal.empty() && found.different.empty()) {
    return logger->Warn(
        "accepting a peer whose history is unproven: the key hashes are not "
        "comparable",
        {id});
  }
  logger->Info("compared keys with a peer whose history is unproven",
               {id,
                {"revision", revision.value()},
                {"result", found.equal.empty() ? "different" : "equal"}});
}

Status InvalidGreeting() { return InvalidArgumentError("invalid greeting"); }

}  // namespace

Greeting PeerGate::Own(MemberId to) const {
  const auto peer = processes_.find(to);
  const bool connected = peer != processes_.end() && peer->second.connected;
  return {.process = member_->history.process(),
          .receiver_process = connected ? peer->second.greeting.process : 0,
          .urls = HashOfUrls(member_->cluster.Find(member_->self)),
          .has_leader = uses_raft_ ? has_leader_
                                   : member_->cluster.IsAlone(member_->self),
          .removed = member_->cluster.IsRemoved(to) ? to : MemberId(),
          .history = member_->history.history()};
}

std::string PeerGate::Greet(MemberId to) const {
  const MutexLock lock(&mutex_);
  return EncodeGreeting(Own(to));
}

Status PeerGate::Dialed(MemberId member, std::string_view greeting) {
  const std::optional<Greeting> theirs = DecodeGreeting(greeting);
  const MutexLock lock(&mutex_);
  if (!theirs) {
    processes_.erase(member);
    return greeting.empty() ? Status::Ok() : InvalidGreeting();
  }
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
  if (MayCall(member, *theirs)) return Status::Ok();
  Status refusal(Code::kUnauthenticated,
                 "the caller has not responded at the peer URLs of member " +
                     HexId(member.value()) +
                     ": if it has moved, run `stratactl member update`; if it "
                     "is a copy, stop it");
  if (Own(member).receiver_process != 0) Warn(member, refusal);
  return refusal;
}

bool PeerGate::MayCall(MemberId member, const Greeting& theirs) const {
  const auto known = processes_.find(member);
  const bool greets = known != processes_.end();
  if (theirs.process == (greets ? known->second.greeting.process : 0))
    return true;
  if (greets && known->second.connected) return false;
  // The caller may have been added or moved by an entry that this member lacks,
  // and may be the leader that has to send it.
  const auto record = member_->cluster.Find(member);
  return !record ||
         (theirs.urls != HashOfUrls(record) &&
          theirs.history.applied > member_->history.history().applied);
}

Status PeerGate::Heard(MemberId member, const Greeting& theirs) {
  const MutexLock lock(&mutex_);
  return Judge(member, theirs);
}

// Only the process at the member's URLs leaves a trace, so a caller cannot
// disturb the member that it claims to be.
Status PeerGate::Judge(MemberId member, const Greeting& theirs) {
  Relation relation = Relate(Own(member), theirs);
  const auto known = processes_.find(member);
  if (known != processes_.end() &&
      known->second.greeting.process == theirs.process) {
    Update(theirs, relation, &known->second);
    relation = known->second.relation;
    if (relation == Relation::kUnproven)
      return UnavailableError("the members are comparing their keys");
  }
  if (relation != Relation::kForeign) return Status::Ok();
  Status refusal = FailedPreconditionError(
      "history mismatch: " + DescribeBoth(member, theirs.history));
  Warn(member, refusal);
  return refusal;
}

void PeerGate::Update(const Greeting& theirs, Relation relation,
                      Process* process) {
  process->greeting = theirs;
  process->heard = member_->world.loop->Now();
  if (theirs.receiver_process == 0 ||
      theirs.receiver_process == member_->history.process()) {
    process->sees_other_since.reset();
  } else if (!process->sees_other_since) {
    process->sees_other_since = process->heard;
  }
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

std::string PeerGate::DescribeBoth(MemberId member,
                                   const History& theirs) const {
  const History own = member_->history.history();
  const bool forked =
      own.lineage.id != 0 && own.lineage.id == theirs.lineage.id;
  return "member " + HexId(member_->self.value()) + " has " +
         DescribeHistory(own) + ", and member " + HexId(member.value()) +
         " has " + DescribeHistory(theirs) +
         (forked ? "; the logs have forked, as after a rollback of disks" : "");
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
                                "directory; see docs/identity.md"}});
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
        process.keys = differ ? Keys::kDifferent : Keys::kAccepted;
        process.relation = differ ? Relation::kForeign : Relation::kSame;
      });
}

Status PeerGate::Tick(MemberId leader) {
  // The transport calls this object, so it is not called under the lock.
  std::vector<MemberId> connected = Admitted();
  std::erase_if(connected, [this](MemberId id) {
    return !member_->world.transport->Active(id);
  });
  const MutexLock lock(&mutex_);
  std::erase_if(processes_, [this](const auto& known) {
    return member_->cluster.IsRemoved(known.first);
  });
  for (auto& [id, process] : processes_) {
    process.connected = std::ranges::count(connected, id) > 0;
    if (process.keys != Keys::kWanted) continue;
    process.keys = Keys::kComparing;
    CheckKeys(id, process.greeting);
  }
  const Time now = member_->world.loop->Now();
  uses_raft_ = true;
  has_leader_ = leader != MemberId();
  if (has_leader_) leader_seen_ = now;
  if (leader_seen_ &&
      now - *leader_seen_ <
          kLeaderlessTimeouts * member_->options.election_timeout) {
    return Status::Ok();
  }
  return CheckBelonging();
}

Status PeerGate::CheckBelonging() const {
  const Time now = member_->world.loop->Now();
  const std::vector<MemberId> voters = member_->cluster.conf_state().voters;
  size_t foreign_voters = 0;
  std::string working_cluster;
  for (const auto& [id, process] : processes_) {
    if (now - process.heard > kGreetingLifetime) continue;
    if (process.sees_other_since &&
        process.heard - *process.sees_other_since > kCopyPatience) {
      return ForeignHistoryError(
          "another process runs as member " + HexId(member_->self.value()) +
          " at that member's peer URLs, so " + member_->options.data_dir +
          " is a copy. Its data is unchanged. To run copied volumes as a "
          "cluster of their own, use "
          "--recover-from and --recovery-id (docs/operate.md#copied-volumes)");
    }
    if (process.relation != Relation::kForeign) continue;
    const std::string both = DescribeBoth(id, process.greeting.history);
    if (HasLeftBehind(process.greeting, member_->history.history().lineage)) {
      return SupersededError(
          "a peer was forced into a new cluster without this member: " + both +
          kReplaceAdvice);
    }
    if (std::ranges::count(voters, id) > 0) ++foreign_voters;
    if (process.greeting.has_leader) working_cluster = both;
  }
  // While the other voters could form a quorum, the peer may be the stray one.
  if (working_cluster.empty() || 2 * foreign_voters < voters.size())
    return Status::Ok();
  return ForeignHistoryError(working_cluster + kReplaceAdvice);
}

}  // namespace strata::server
