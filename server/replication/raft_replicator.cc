#include "server/replication/raft_replicator.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/histogram.h"
#include "proto/raft_internal.pb.h"
#include "server/errors.h"
#include "server/run_and_wait.h"
#include "server/space/disk_space.h"

namespace strata::server {
namespace {

// How many times Drain() takes new work before it yields to other tasks on the
// loop.
constexpr int kMaxRounds = 8;
// As etcd: a request waits for five seconds, and two elections.
constexpr Duration kPatience = std::chrono::seconds(5);

// A v2 request is logged bare, as etcd 3.4 and 3.5 do.
std::string Encode(const etcdserverpb::InternalRaftRequest& request) {
  return request.has_v2() ? request.v2().SerializeAsString()
                          : request.SerializeAsString();
}

}  // namespace

RaftReplicator::RaftReplicator(Options options, const World& world,
                               std::unique_ptr<Wal> wal,
                               ReplicatedMachine* machine)
    : options_(std::move(options)),
      world_(world),
      machine_(machine),
      inbox_(world.loop, world.counters, [this] { Drain(); }),
      shell_(&options_, world, std::move(wal), machine, &inbox_,
             {.leader_changed =
                  [this](const raft::SoftState& now) { LeaderChanged(now); },
              .failed = [this] { GiveUpAll(); }}),
      first_election_(options_.election_ticks()),
      disk_(options_.election_timeout),
      receiver_(&options_, world, shell_.raft(), machine, &inbox_) {}

RaftReplicator::~RaftReplicator() { StopListening(); }

void RaftReplicator::StopListening() {
  if (listening_.exchange(false)) world_.transport->Stop();
}

void RaftReplicator::Start() {
  listening_ = true;
  world_.transport->Start(&receiver_);
  if (members().voters.incoming.size() == 1 && raft().Promotable()) {
    shell_.raft()->Campaign();  // no other voter to wait for
  }
  shell_.HandleOutputs();
  if (options_.election_tick_advance) {
    first_election_.Start(world_.loop->Now());
  }
  tick_ = world_.loop->After(options_.heartbeat_interval, [this] { OnTick(); });
}

// --- any thread ---

void RaftReplicator::Propose(std::unique_ptr<Proposal> proposal) {
  inbox_.Propose(std::move(proposal));
}

void RaftReplicator::ReadIndex(std::function<void(const Status&)> done) {
  inbox_.ReadIndex(std::move(done));
}

void RaftReplicator::MoveLeader(MemberId to,
                                std::function<void(const Status&)> done) {
  inbox_.Run([this, to, done = std::move(done)] {
    if (shell_.ended()) return done(errors::Stopped());
    if (raft().leader() == to) return done(Status::Ok());
    if (transfer_.pending()) return done(errors::TimedOutTransfer());
    const LogField target("new-leader-member-id", HexId(to.value()));
    world_.logger->Info("leadership transfer starting", {target});
    transfer_.Begin(
        to, Deadline(),
        [logger = world_.logger, target, done](const Status& status) {
          if (status.ok())
            logger->Info("leadership transfer finished", {target});
          done(status);
        });
    shell_.raft()->TransferLeadership(to);
  });
}

void RaftReplicator::Stop() {
  StopListening();
  inbox_.Stop();
  RunAndWait(world_.loop, [this] {
    Drain();
    shell_.Stop();
    if (tick_) world_.loop->Cancel(*tick_);
    GiveUpAll();
  });
  shell_.StopLog();
  // What the log has posted to the loop runs before this does.
  RunAndWait(world_.loop, [] {});
}

// --- on the loop ---

// Once the shell has ended no deadline expires, so nothing may be left waiting.
void RaftReplicator::GiveUpAll() {
  TakeRequests();
  shell_.proposals()->GiveUpAll(errors::Stopped());
  shell_.reads()->GiveUpAll(errors::Stopped());
  transfer_.GiveUp(errors::Stopped());
}

// Also handles work that arrives while it runs: the disk and the peers often
// respond back to back, and the second response would otherwise wake a thread.
void RaftReplicator::Drain() {
  for (int round = 0; round < kMaxRounds; ++round) {
    RaftInbox::Work work;
    if (!inbox_.Take(shell_.Turn(), &work)) return;
    Handle(std::move(work));
  }
  world_.loop->Post([this] { Drain(); });
}

void RaftReplicator::Handle(RaftInbox::Work work) {
  if (!shell_.ended()) {
    for (raft::Message& message : work.messages) {
      shell_.Step(std::move(message));
    }
  }
  for (const auto& task : work.tasks) task();
  shell_.NoteQuorum();
  TakeRequests();
  shell_.HandleOutputs();
}

void RaftReplicator::TakeRequests() {
  RaftInbox::Requests requests = inbox_.TakeRequests(shell_.Turn());
  for (auto& proposal : requests.own) Add(std::move(proposal));
  for (auto& read : requests.reads) AddRead(std::move(read));
  if (shell_.ended()) return;
  shell_.StepForwarded(std::move(requests.forwarded));
  shell_.NoteProposals(requests.proposals);
}

void RaftReplicator::Add(std::unique_ptr<Proposal> proposal) {
  WaitingProposals* const waiting = shell_.proposals();
  if (shell_.ended()) {
    return waiting->Refuse(std::move(proposal), errors::Stopped());
  }
  const Proposal& added = *proposal;
  const uint64_t id = waiting->Add(std::move(proposal), Deadline());
  if (!Submit(id, added)) waiting->Park(id);
}

Status RaftReplicator::SubmitToRaft(const Proposal& proposal) {
  if (proposal.required_term != Term() &&
      (!leading() || raft().term() != proposal.required_term)) {
    return errors::NotLeader();
  }
  // Fail early without a leader: parked proposals are retried at every tick.
  if (raft().leader() == MemberId() || shell_.LeaderIsRemoved()) {
    return UnavailableError("no leader");
  }
  return proposal.conf_change
             ? shell_.raft()->ProposeConfChange(*proposal.conf_change)
             : shell_.raft()->Propose(Encode(*proposal.request));
}

bool RaftReplicator::Submit(uint64_t id, const Proposal& proposal) {
  WaitingProposals* const waiting = shell_.proposals();
  const Status status = SubmitToRaft(proposal);
  switch (status.code()) {
    case Code::kOk:
      if (leading()) waiting->Logged(id, last_index(), raft().term());
      return true;
    case Code::kResourceExhausted:
      waiting->GiveUp(id, errors::TooManyRequests());
      return true;
    case Code::kUnavailable:
      return false;
    case Code::kFailedPrecondition:
      // Raft takes one membership change at a time, so retry this one later.
      if (proposal.conf_change) return false;
      waiting->GiveUp(id, status);
      return true;
    default:
      waiting->GiveUp(id, status);
      return true;
  }
}

void RaftReplicator::SubmitParked() {
  WaitingProposals* const waiting = shell_.proposals();
  for (const uint64_t id : waiting->TakeParked()) {
    const Proposal* const proposal = waiting->Find(id);
    if (proposal != nullptr && !Submit(id, *proposal)) waiting->Park(id);
  }
}

void RaftReplicator::AddRead(WaitingReads::Done done) {
  if (shell_.ended()) return done(errors::Stopped());
  if (world_.space != nullptr &&
      world_.space->gate()->stalled(SpaceGate::Stall::kBehind)) {
    // Unavailable, so that clients try another member.
    const Status stall = world_.space->gate()->CheckStall();
    if (!stall.ok()) return done(UnavailableError(stall.message()));
  }
  WaitingReads* const reads = shell_.reads();
  const raft::ReadId id = reads->NextId();
  if (reads->full() || !shell_.raft()->ReadIndex(id).ok()) {
    return reads->Refuse(done);
  }
  reads->Add(id, std::move(done), Deadline());
  shell_.NoteRead(id);
}

void RaftReplicator::Reply(uint64_t id, StatusOr<ApplyResult>&& result,
                           Time now) {
  shell_.proposals()->Reply(id, std::move(result), now);
}

void RaftReplicator::LeaderChanged(const raft::SoftState& now) {
  if (leader_ != MemberId() && leader_ != now.leader) {
    leader_lost_at_ = world_.loop->Now();
    orphans_ =
        Orphans{.leader = leader_, .ids = shell_.proposals()->Submitted()};
  }
  // LogLeaderChange reports the outcome of an election.
  if (now.role != raft::RoleName::kLeader &&
      (now.role != raft::RoleName::kFollower || leader_ == options_.self)) {
    world_.logger->Info(HexId(options_.self.value()) + " became " +
                        std::string(raft::ToString(now.role)) + " at term " +
                        std::to_string(now.term.value()));
  }
  leader_ = now.leader;
  heartbeat_at_.reset();
  machine_->LeaderChanged(now);
  transfer_.Check(raft().leader(), world_.loop->Now());
  // Retry parked proposals, but from the loop: raft must not be re-entered
  // here.
  if (now.leader != MemberId() && shell_.proposals()->has_parked()) {
    inbox_.Run([this] { SubmitParked(); });
  }
}

void RaftReplicator::OnTick() {
  tick_ = world_.loop->After(options_.heartbeat_interval, [this] { OnTick(); });
  if (shell_.failed()) return;
  if (shell_.keeper()->Tick()) {
    resumed_at_ = world_.loop->Now();
    heartbeat_at_.reset();
  }
  if (leading()) NoteLateHeartbeats();
  shell_.raft()->Tick();
  if (first_election_.pending()) HelpElection();
  if (shell_.proposals()->has_parked()) SubmitParked();
  shell_.proposals()->Expire(TimeoutError());
  ExpireOrphans();
  shell_.reads()->Expire(world_.loop->Now());
  CheckDamage();
  CheckDisk();
  CheckPreference();
  shell_.OnTick();
  transfer_.Check(raft().leader(), world_.loop->Now());
  TakeRequests();
  shell_.HandleOutputs();
}

// A removed leader that did not hand over has dropped the proposals that it was
// sent. They cannot be retried, because it may have logged some, so their
// clients get the timeout early.
void RaftReplicator::ExpireOrphans() {
  if (!orphans_.has_value() || raft().leader() == MemberId() ||
      ++orphans_->ticks < options_.election_ticks()) {
    return;
  }
  const Orphans orphans = *std::exchange(orphans_, std::nullopt);
  if (!machine_->IsRemoved(orphans.leader)) return;
  for (const uint64_t id : orphans.ids) {
    shell_.proposals()->GiveUp(id, errors::TimedOutLeaderFailed());
  }
}

// Heartbeats go out with the ticks. As etcd: one is late after two intervals.
void RaftReplicator::NoteLateHeartbeats() {
  const Time now = world_.loop->Now();
  if (heartbeat_at_ && now - *heartbeat_at_ > 2 * options_.heartbeat_interval) {
    Bump(&world_.counters->late_heartbeats,
         std::get<raft::Leader>(raft().role()).peers.size());
  }
  heartbeat_at_ = now;
}

void RaftReplicator::HelpElection() {
  const uint32_t ticks = first_election_.TicksToSkip(
      raft().leader(), members().voters.incoming,
      [this](MemberId voter) {
        return voter == options_.self || world_.transport->Active(voter);
      },
      world_.loop->Now());
  for (uint32_t i = 0; i < ticks; ++i) shell_.raft()->Tick();
}

void RaftReplicator::CheckDisk() {
  const Time now = world_.loop->Now();
  const bool has_room = machine_->HasRoom() && !shell_.space().ShouldTransfer();
  // A slow apply may have occupied the log's thread; the disk is not to blame.
  const Duration log_waits = std::min(shell_.LogWaits(), now - resumed_at_);
  if (!disk_.IsTooSlow(has_room, log_waits, now)) return;
  const MemberId to = BestSuccessor();
  if (to == MemberId()) return;
  disk_.HandedOver(now);
  world_.logger->Warn("the disk is slow or full; transferring leadership",
                      {{"to", HexId(to.value())}});
  shell_.raft()->TransferLeadership(to);
}

// A damaged leader could not send a snapshot to a member that needs one.
void RaftReplicator::CheckDamage() {
  if (!machine_->IsDamaged(options_.self)) return;
  if (raft().TakesProposals()) {
    if (std::optional<std::string> notice = machine_->TakeDamageNotice()) {
      shell_.raft()->Propose(*std::move(notice)).IgnoreError();  // it repeats
    }
  }
  const Time now = world_.loop->Now();
  const MemberId to = BestSuccessor();
  if (to == MemberId() || !disk_.MayHandOver(now)) return;
  disk_.HandedOver(now);
  world_.logger->Warn("the database is damaged; transferring leadership",
                      {{"to", HexId(to.value())}});
  shell_.raft()->TransferLeadership(to);
}

void RaftReplicator::CheckPreference() {
  const MemberId to = shell_.preference()->Tick([this](MemberId voter) {
    return world_.transport->Reaches(voter) && !machine_->IsDamaged(voter) &&
           !shell_.space().IsFull(voter);
  });
  if (to == MemberId()) return;
  world_.logger->Info("--avoid-leadership is set; transferring leadership",
                      {{"to", HexId(to.value())}});
  shell_.raft()->TransferLeadership(to);
}

Time RaftReplicator::Deadline() const {
  return world_.loop->Now() + kPatience + 2 * options_.election_timeout;
}

// As in etcd, the error shows whether a leader was lost while the request
// waited.
Status RaftReplicator::TimeoutError() const {
  if (world_.space != nullptr && !world_.space->gate()->Check().ok()) {
    return UnavailableError(
        "etcdserver: request timed out, possibly because a member has no space "
        "left on its disk");
  }
  const bool lost = leader_lost_at_.has_value() &&
                    world_.loop->Now() - *leader_lost_at_ <
                        kPatience + 3 * options_.election_timeout;
  return lost ? errors::TimedOutLeaderFailed() : errors::TimedOut();
}

void RaftReplicator::SnapshotTaken(const WalSnapshot& snapshot,
                                   LogIndex release,
                                   std::function<void(const Status&)> done) {
  shell_.SnapshotTaken(snapshot, release, std::move(done));
}

MemberId RaftReplicator::BestSuccessor(bool stopping) const {
  if (!leading()) return MemberId();
  const raft::Leader& leader = std::get<raft::Leader>(raft().role());
  MemberId best;
  // Has responded, has disk space, is preferred, and has this much log.
  std::tuple<bool, bool, bool, LogIndex> best_rank;
  for (const raft::Peer& peer : leader.peers) {
    const bool responded = peer.progress.recent_active;
    if (!members().voters.Contains(peer.id) || (!responded && !stopping) ||
        !world_.transport->Reaches(peer.id) || machine_->IsDamaged(peer.id)) {
      continue;
    }
    const std::tuple rank(responded, !shell_.space().IsFull(peer.id),
                          shell_.preference().IsPreferred(peer),
                          peer.progress.match());
    if (best == MemberId() || rank > best_rank) {
      best = peer.id;
      best_rank = rank;
    }
  }
  return best;
}

// Skips joint configurations: strata never creates them, and the cluster's
// state does not say which voters belong to which half.
Status RaftReplicator::CheckMembers(const raft::ConfState& applied) const {
  const auto given = raft::Configuration::From(applied);
  if (members().joint() || members() == given) return Status::Ok();
  return InternalError("raft's configuration is " + raft::ToString(members()) +
                       ", but the applied entries give " +
                       raft::ToString(given));
}

std::optional<LogIndex> RaftReplicator::MatchOf(MemberId member) const {
  if (!leading()) return std::nullopt;
  const raft::Peer* const peer =
      std::get<raft::Leader>(raft().role()).Find(member);
  if (peer == nullptr) return std::nullopt;
  return peer->progress.match();
}

}  // namespace strata::server
