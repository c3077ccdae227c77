#include "raft/shell/replica.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/histogram.h"
#include "base/loop/run_and_wait.h"

namespace strata::raft {
namespace {

// How many times Drain() takes new work before it yields to other tasks on the
// loop.
constexpr int kMaxRounds = 8;
constexpr uint64_t kMaxForwardedBytes = 8 << 20;
// By default a request times out after this long plus two election timeouts, as
// in etcd.
constexpr Duration kPatience = std::chrono::seconds(5);

}  // namespace

Replica::Replica(ReplicaOptions options, const ReplicaDeps& world,
                 std::unique_ptr<Wal> wal, Machine* machine)
    : options_(std::move(options)),
      world_(world),
      machine_(machine),
      inbox_(world.loop, world.counters, [this] { Drain(); }),
      shell_(&options_, world, std::move(wal), machine, &inbox_,
             {.leader_changed =
                  [this](const SoftState& now) { LeaderChanged(now); },
              .failed = [this] { GiveUpAll(); }}),
      first_election_(options_.election_ticks()),
      disk_(options_.election_timeout),
      receiver_(&options_, world, shell_.raft(), machine, &inbox_) {}

Replica::~Replica() { StopListening(); }

void Replica::StopListening() {
  if (listening_.exchange(false)) world_.transport->Stop();
}

void Replica::Start() {
  listening_ = true;
  world_.transport->Start(&receiver_);
  // A machine that is rebuilt from the log has no members yet. It learns them
  // by applying the committed entries in raft's first outputs.
  if (members().voters.incoming.empty()) shell_.HandleOutputs();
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

void Replica::Propose(std::unique_ptr<Proposal> proposal) {
  inbox_.Propose(std::move(proposal));
}

void Replica::ReadIndex(std::function<void(const Status&)> done) {
  inbox_.ReadIndex(std::move(done));
}

void Replica::MoveLeader(MemberId to, std::function<void(const Status&)> done) {
  inbox_.Run([this, to, done = std::move(done)] {
    if (shell_.ended()) return done(EtcdError(Reason::kStopped));
    if (raft().leader() == to) return done(Status::Ok());
    if (transfer_.pending()) return done(EtcdError(Reason::kTimedOutTransfer));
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

void Replica::Resume() {
  inbox_.Run([this] {
    if (shell_.ended()) return;
    SubmitParked();
    shell_.CatchUp();
  });
}

void Replica::Fail(const Status& status) {
  inbox_.Run([this, status] { shell_.Fail(status); });
}

void Replica::Stop() {
  StopListening();
  inbox_.Stop();
  RunAndWait(world_.loop, [this] {
    Drain();
    shell_.Stop();
    if (tick_) world_.loop->Cancel(*tick_);
    GiveUpAll();
  });
  shell_.StopLog();
  // Wait for the tasks that the log's writer has posted to the node's loop.
  RunAndWait(world_.loop, [] {});
}

// --- on the loop ---

// Fails all waiting requests. Once the member has stopped or failed, deadlines
// are no longer checked, so a request that was left would wait for ever.
void Replica::GiveUpAll() {
  TakeRequests();
  shell_.proposals()->GiveUpAll(EtcdError(Reason::kStopped));
  shell_.reads()->GiveUpAll(EtcdError(Reason::kStopped));
  transfer_.GiveUp(EtcdError(Reason::kStopped));
}

// Also handles work that arrives while it runs: the disk and the peers often
// respond back to back, and the second response would otherwise wake a thread.
void Replica::Drain() {
  for (int round = 0; round < kMaxRounds; ++round) {
    Inbox::Work work;
    if (!inbox_.Take(shell_.Turn(), &work)) return;
    Handle(std::move(work));
  }
  world_.loop->Post([this] { Drain(); });
}

void Replica::Handle(Inbox::Work work) {
  if (!shell_.ended()) {
    for (Message& message : work.messages) {
      shell_.Step(std::move(message));
    }
  }
  for (const auto& task : work.tasks) task();
  shell_.NoteQuorum();
  TakeRequests();
  shell_.HandleOutputs();
  if (waits_for_room_ && !leading() &&
      shell_.proposals()->submitted_bytes() <= kMaxForwardedBytes / 2) {
    SubmitParked();
    shell_.HandleOutputs();
  }
}

void Replica::TakeRequests() {
  Inbox::Requests requests = inbox_.TakeRequests(shell_.Turn());
  for (auto& proposal : requests.own) Add(std::move(proposal));
  for (auto& read : requests.reads) AddRead(std::move(read));
  if (shell_.ended()) return;
  shell_.StepForwarded(std::move(requests.forwarded));
  shell_.NoteProposals(requests.proposals);
}

void Replica::Add(std::unique_ptr<Proposal> proposal) {
  WaitingProposals* const waiting = shell_.proposals();
  if (shell_.ended()) {
    return waiting->Refuse(std::move(proposal), EtcdError(Reason::kStopped));
  }
  Proposal* const added = proposal.get();
  const uint64_t id = waiting->Add(std::move(proposal), Deadline());
  if (!Submit(id, added)) waiting->Park(id);
}

// Whether `proposal` may be given to raft now. The transport drops a forwarded
// proposal that does not fit into its queue. So a follower keeps at most
// kMaxForwardedBytes, half of that queue, in flight, and the other proposals
// wait here. This limit applies only to proposals with `is_bound_to_term`.
bool Replica::HasRoomFor(const Proposal& proposal) {
  if (leading()) return proposal.vital || !shell_.IsBackedUp();
  const uint64_t submitted = shell_.proposals()->submitted_bytes();
  return !proposal.is_bound_to_term || submitted == 0 ||
         submitted + proposal.bytes <= kMaxForwardedBytes;
}

Status Replica::SubmitToRaft(Proposal* proposal) {
  if (proposal->required_term != Term() &&
      (!leading() || raft().term() != proposal->required_term)) {
    return EtcdError(Reason::kNotLeader);
  }
  // Without a leader, return before the proposal is encoded, because each
  // waiting proposal comes here again at every tick.
  if (raft().leader() == MemberId() || shell_.LeaderIsRemoved()) {
    return UnavailableError("no leader");
  }
  if (!HasRoomFor(*proposal)) {
    waits_for_room_ = true;
    return UnavailableError("too much is in flight");
  }
  shell_.proposals()->SetSubmitted(proposal, raft().term());
  Status status = proposal->conf_change
                      ? shell_.raft()->ProposeConfChange(*proposal->conf_change)
                      : shell_.raft()->Propose(proposal->Encode());
  if (!status.ok()) shell_.proposals()->SetSubmitted(proposal, Term());
  return status;
}

bool Replica::Submit(uint64_t id, Proposal* proposal) {
  WaitingProposals* const waiting = shell_.proposals();
  const Status status = SubmitToRaft(proposal);
  switch (status.code()) {
    case Code::kOk:
      if (leading()) waiting->Logged(id, last_index(), raft().term());
      return true;
    case Code::kResourceExhausted:
      waiting->GiveUp(id, EtcdError(Reason::kTooManyRequests));
      return true;
    case Code::kUnavailable:
      return false;
    case Code::kFailedPrecondition:
      // Raft takes one membership change at a time, so retry this one later.
      if (proposal->conf_change) return false;
      waiting->GiveUp(id, status);
      return true;
    default:
      waiting->GiveUp(id, status);
      return true;
  }
}

void Replica::SubmitParked() {
  waits_for_room_ = false;
  WaitingProposals* const waiting = shell_.proposals();
  for (const uint64_t id : waiting->TakeParked()) {
    Proposal* const proposal = waiting->Find(id);
    if (proposal != nullptr && !Submit(id, proposal)) waiting->Park(id);
  }
}

void Replica::AddRead(WaitingReads::Done done) {
  if (shell_.ended()) return done(EtcdError(Reason::kStopped));
  if (const Status stall = shell_.space().CheckRead(); !stall.ok())
    return done(stall);
  WaitingReads* const reads = shell_.reads();
  const ReadId id = reads->NextId();
  if (reads->full() || !shell_.raft()->ReadIndex(id).ok()) {
    return reads->Refuse(done);
  }
  reads->Add(id, std::move(done), Deadline());
  shell_.NoteRead(id);
}

void Replica::LeaderChanged(const SoftState& now) {
  if (leader_ != MemberId() && leader_ != now.leader) {
    leader_lost_at_ = world_.loop->Now();
    orphans_ =
        Orphans{.leader = leader_, .ids = shell_.proposals()->Submitted()};
  }
  // Becoming leader, or another member's follower, is not logged here, because
  // the machine logs the outcome of an election.
  if (now.role != RoleName::kLeader &&
      (now.role != RoleName::kFollower || leader_ == options_.self)) {
    world_.logger->Info(Format("{} became {} at term {}",
                               HexId(options_.self.value()), ToString(now.role),
                               now.term));
  }
  leader_ = now.leader;
  heartbeat_at_.reset();
  machine_->LeaderChanged(now);
  transfer_.Check(raft().leader(), world_.loop->Now());
  // Retry the proposals that waited for a leader. That is a separate task,
  // because raft must not be re-entered here.
  if (now.leader != MemberId() && shell_.proposals()->has_parked()) {
    inbox_.Run([this] { SubmitParked(); });
  }
}

void Replica::OnTick() {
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
  const Time expired = ExpiredUpTo();
  shell_.proposals()->Expire(TimeoutError(), expired);
  ExpireOrphans();
  shell_.reads()->Expire(expired);
  CheckDamage();
  CheckDisk();
  CheckPreference();
  shell_.OnTick();
  transfer_.Check(raft().leader(), world_.loop->Now());
  TakeRequests();
  shell_.HandleOutputs();
}

// Returns the time up to which the deadlines of waiting requests count as
// expired. That is usually now. But if the machine is slow, a request may have
// been committed in time and only wait to be applied. So, unless
// times_out_behind_machine is set, a deadline expires only once the entries
// that were committed by then have been applied.
Time Replica::ExpiredUpTo() {
  const Time now = world_.loop->Now();
  if (options_.times_out_behind_machine || shell_.applies().IsOpen()) {
    backlog_.reset();
    return now;
  }
  if (!backlog_) backlog_ = {now, raft().log().committed()};
  if (shell_.applies().applied() < backlog_->committed) return Time::min();
  return std::exchange(backlog_, std::nullopt)->at;
}

// Fails the proposals that were forwarded to a leader that was then removed
// without transferring leadership. They cannot be retried, because that leader
// may have logged some of them, so their clients get the timeout early.
void Replica::ExpireOrphans() {
  if (!orphans_.has_value() || raft().leader() == MemberId() ||
      ++orphans_->ticks < options_.election_ticks()) {
    return;
  }
  const Orphans orphans = *std::exchange(orphans_, std::nullopt);
  if (!machine_->IsRemoved(orphans.leader)) return;
  for (const uint64_t id : orphans.ids) {
    shell_.proposals()->GiveUp(id, EtcdError(Reason::kTimedOutLeaderFailed));
  }
}

// Counts late heartbeats for the metrics. Heartbeats are sent at each tick, and
// as in etcd one is late if more than two intervals have passed since the last.
void Replica::NoteLateHeartbeats() {
  const Time now = world_.loop->Now();
  if (heartbeat_at_ && now - *heartbeat_at_ > 2 * options_.heartbeat_interval) {
    Bump(&world_.counters->late_heartbeats,
         std::get<Leader>(raft().role()).peers.size());
  }
  heartbeat_at_ = now;
}

void Replica::HelpElection() {
  const uint32_t ticks = first_election_.TicksToSkip(
      raft().leader(), members().voters.incoming,
      [this](MemberId voter) {
        return voter == options_.self || world_.transport->Active(voter);
      },
      world_.loop->Now());
  for (uint32_t i = 0; i < ticks; ++i) shell_.raft()->Tick();
}

void Replica::CheckDisk() {
  const Time now = world_.loop->Now();
  const bool has_room =
      !machine_->WaitsForDisk() && !shell_.space().ShouldTransfer();
  // Count the log's wait only since the last slow apply ended. That apply may
  // have occupied the thread that writes the log, which is not the disk's
  // fault.
  const Duration log_waits = std::min(shell_.LogWaits(), now - resumed_at_);
  if (!disk_.IsTooSlow(has_room, log_waits, now)) return;
  const MemberId to = BestSuccessor();
  if (to == MemberId()) return;
  disk_.HandedOver(now);
  world_.logger->Warn("the disk is slow or full; transferring leadership",
                      {{"to", HexId(to.value())}});
  shell_.raft()->TransferLeadership(to);
}

// If this member's database is damaged, tells the other members and gives up
// leadership, because it could not send a snapshot to a member that needs one.
void Replica::CheckDamage() {
  if (!machine_->IsDamaged(options_.self)) return;
  if (raft().TakesProposals()) {
    if (std::optional<std::string> notice = machine_->TakeDamageNotice()) {
      // An error is harmless, because the machine repeats the notice.
      shell_.raft()->Propose(*std::move(notice)).IgnoreError();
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

void Replica::CheckPreference() {
  const MemberId to = shell_.preference()->Tick([this](MemberId voter) {
    return world_.transport->Reaches(voter) && !machine_->IsDamaged(voter) &&
           !shell_.space().IsFull(voter);
  });
  if (to == MemberId()) return;
  world_.logger->Info("--avoid-leadership is set; transferring leadership",
                      {{"to", HexId(to.value())}});
  shell_.raft()->TransferLeadership(to);
}

Time Replica::Deadline() const { return world_.loop->Now() + Patience(); }

Duration Replica::Patience() const {
  return options_.request_timeout.value_or(kPatience +
                                           2 * options_.election_timeout);
}

// As in etcd, the error shows whether a leader was lost while the request
// waited.
Status Replica::TimeoutError() const {
  RETURN_IF_ERROR(shell_.space().ExplainTimeout());
  const bool lost =
      leader_lost_at_.has_value() && world_.loop->Now() - *leader_lost_at_ <
                                         Patience() + options_.election_timeout;
  return lost ? EtcdError(Reason::kTimedOutLeaderFailed)
              : EtcdError(Reason::kTimedOut);
}

void Replica::SnapshotTaken(const WalSnapshot& snapshot, LogIndex release,
                            std::function<void(const Status&)> done) {
  shell_.SnapshotTaken(snapshot, release, std::move(done));
}

MemberId Replica::BestSuccessor(bool stopping) const {
  if (!leading()) return MemberId();
  const Leader& leader = std::get<Leader>(raft().role());
  MemberId best;
  // Voters are ranked by whether they have responded recently, have disk space
  // and are preferred as leaders, and then by the length of their log.
  std::tuple<bool, bool, bool, LogIndex> best_rank;
  for (const Peer& peer : leader.peers) {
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
Status Replica::CheckMembers(const ConfState& applied) const {
  const auto given = Configuration::From(applied);
  if (members().joint() || members() == given) return Status::Ok();
  return InternalError(
      Format("raft's configuration is {}, but the applied entries give {}",
             ToString(members()), ToString(given)));
}

std::optional<LogIndex> Replica::MatchOf(MemberId member) const {
  if (!leading()) return std::nullopt;
  const Peer* const peer = std::get<Leader>(raft().role()).Find(member);
  if (peer == nullptr) return std::nullopt;
  return peer->progress.match();
}

}  // namespace strata::raft
