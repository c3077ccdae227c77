#include "raft/shell/shell.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/loop/combining_loop.h"
#include "raft/shell/message_guard.h"

namespace strata::raft {
namespace {

// Applying this many entries takes about as long as waking another thread.
constexpr size_t kManyEntries = 8;
// Limits the log entries released in one step, as freeing them takes time.
constexpr uint64_t kReleasedEntries = 1024;

RaftOptions MakeRaftOptions(const ReplicaOptions& options,
                            MessageGuard* guard) {
  return {.id = options.self,
          .election_ticks = options.election_ticks(),
          .heartbeat_ticks = 1,
          .random_seed = options.random_seed,
          .pre_vote = options.pre_vote,
          // RecentLog has all entries.
          .cache_bytes = 0,
          .campaign_delay_ticks =
              options.avoid_leadership ? options.election_ticks() : 0,
          .first_entry = [guard](Term term, LogIndex index) {
            return guard == nullptr ? "" : guard->FirstEntry(term, index);
          }};
}

}  // namespace

Shell::Shell(ReplicaOptions* options, const ReplicaDeps& world,
             std::unique_ptr<Wal> wal, Machine* machine, Inbox* inbox,
             Events events)
    : options_(*options),
      world_(world),
      machine_(machine),
      inbox_(inbox),
      events_(std::move(events)),
      spill_(world.env, options->snap_directory, world.log, world.logger),
      log_(
          options->log_before, options->log_before_term,
          std::exchange(options->entries, {}), options->max_log_bytes,
          [machine] { return machine->Applied(); }, &spill_),
      raft_(MakeRaftOptions(*options, world.guard), options->start, &log_),
      proposals_(world.loop, inbox->in_flight(), world.counters),
      reads_(world.counters),
      keeper_({.loop = world.heartbeats,
               .transport = world.transport,
               .heartbeat_interval = options->heartbeat_interval,
               .election_timeout = options->election_timeout}),
      apply_({.raft = &raft_,
              .machine = machine,
              .proposals = &proposals_,
              .counters = world.counters},
             options->start.applied,
             {.installed = [this] { CatchUp(); },
              .failed = [this](const Status& status) { Fail(status); }}),
      snapshots_(world, options->max_log_bytes, &raft_, machine, inbox,
                 options->snap_directory),
      pace_(world.loop),
      write_pace_(world.loop, [inbox] { inbox->Run([] {}); }),
      read_pace_(world.loop),
      space_(world.space != nullptr ? *world.space : no_space_policy_),
      preference_(options->avoid_leadership, options->election_ticks(), &raft_),
      writer_(std::move(wal), WriterOptions()) {
  space_.Attach(&raft_, &log_);
}

LogWriter::Options Shell::WriterOptions() {
  return {.env = world_.env,
          .log = world_.log,
          .node = world_.loop,
          .logger = world_.logger,
          .counters = world_.counters,
          .snap_directory = options_.snap_directory,
          .last_index = log_.LastIndex(),
          .hard_state = options_.start.hard_state,
          .conf_state_in_log = options_.conf_state_in_log,
          .persisted =
              [this](OutputSequence sequence) {
                // If the node's loop is idle, the log's thread runs it next,
                // which saves a thread switch.
                RunAfter(world_.loop, [&] {
                  inbox_->Run([this, sequence] { OnPersisted(sequence); });
                });
              },
          .failed = [this](const Status& status) { Fail(status); },
          .blocked = [this](bool blocked) { space_.SetLogBlocked(blocked); }};
}

bool Shell::LeaderIsRemoved() const {
  const MemberId leader = raft_.leader();
  return !raft_.configuration().voters.Contains(leader) &&
         machine_->IsRemoved(leader);
}

// Whether a message from a removed member is part of its transfer of
// leadership, and so is accepted. A removed leader commits one more entry and
// names its successor. Its heartbeats are ignored, so that a leader that fails
// to transfer, as etcd's does, cannot delay the election.
bool Shell::IsHandover(const Message& message) const {
  return message.from == raft_.leader() && message.term == raft_.term() &&
         (message.type == MessageType::kAppend ||
          message.type == MessageType::kTimeoutNow);
}

// A leader that was removed sends the forwarded proposals straight to its
// successor. Raft could not forward them, because a removed member never hears
// from the next leader.
void Shell::StepForwarded(std::vector<Message> proposals) {
  if (successor_ == MemberId()) {
    for (Message& proposal : proposals) Step(std::move(proposal));
    return;
  }
  for (Message& proposal : proposals) proposal.to = successor_;
  SendMessages(&proposals);
}

// Unapplied entries stay in memory, so the member accepts no more while too
// many have piled up. But it pushes back only if some are committed, since
// applying those frees memory. Uncommitted entries need further appends in
// order to be committed or replaced.
bool Shell::IsBackedUp() const {
  return log_.bytes() > 2 * options_.max_log_bytes &&
         raft_.log().committed() > apply_.applied();
}

void Shell::Step(Message message) {
  if (machine_->IsRemoved(message.from) && !IsHandover(message)) return;
  // Drop new entries while too many wait to be applied. The leader treats the
  // message as lost, and sends them again.
  if (message.type == MessageType::kAppend && !message.entries.empty() &&
      IsBackedUp()) {
    return;
  }
  if (world_.guard != nullptr && !world_.guard->Receive(message)) return;
  if (!space_.Receive(&message)) return;
  preference_.Receive(message);
  const MemberId from = message.from;
  const Status status = raft_.Step(std::move(message));
  if (IsDamage(status)) return Fail(status);
  if (!status.ok()) {
    world_.logger->Debug("dropped an invalid raft message",
                         {{"from", HexId(from.value())}, {"error", status}});
  }
}

// A leader batches its own and forwarded proposals while earlier ones are in
// flight, for two ticks at most. They would wait for the next log sync anyway,
// and each member gets them in one append, which also carries the commit index.
// Proposals do not wait for a slow quorum.
bool Shell::ShouldBatch() const {
  if (!raft_.is_leader()) return false;
  const Duration log_waits = writer_.Waiting();
  if (log_waits > Duration::zero()) {
    return log_waits < options_.heartbeat_interval;
  }
  return pace_.ExpectedSoon(options_.heartbeat_interval);
}

// Our own proposals are retried if raft refuses them. Forwarded ones are not,
// so they stay in the inbox until there is a leader.
Inbox::Turn Shell::Turn() const {
  if (ended()) return {};
  const bool is_backed_up = raft_.is_leader() && IsBackedUp();
  return {.min_proposals = std::min(
              options_.full_batch,
              ShouldBatch() ? Inbox::Turn::kNever : write_pace_.wanted()),
          .reads = !read_pace_.ExpectedSoon(options_.heartbeat_interval),
          .forwarded =
              successor_ != MemberId() ||
              (raft_.TakesProposals() && !LeaderIsRemoved() && !is_backed_up)};
}

void Shell::NoteProposals(size_t count) {
  if (count > 0 && raft_.is_leader()) write_pace_.Began(count);
}

void Shell::NoteQuorum() {
  pace_.Committed(raft_.log().committed());
  if (write_pace_.in_flight() && !ended() && !ShouldBatch()) {
    write_pace_.Ended(inbox_->QueuedProposals());
  }
}

void Shell::HandleOutputs() {
  // Guard against recursion: a reply that is sent while an output is handled
  // may propose, and so call this function again.
  if (handling_outputs_ || ended()) return;
  handling_outputs_ = true;
  const HeartbeatKeeper::Busy busy(&keeper_);
  for (;;) {
    raft_.TakeOutput(&output_);
    if (output_.empty()) break;
    HandleOutput(&output_);
    if (failed_) break;
    if (output_.more_appends) {
      // The empty task wakes the Replica, which takes new input and then calls
      // this function again.
      inbox_->Run([] {});
      break;
    }
  }
  handling_outputs_ = false;
  Publish();
}

void Shell::HandleOutput(Output* output) {
  if (world_.guard != nullptr) world_.guard->Observe(*output);
  if (output->soft_state) {
    snapshots_.Clear();
    write_pace_.Stop();
    Publish();
    PrepareHeartbeats();
    events_.leader_changed(*output->soft_state);
  }
  if (output->withholds_vote) {
    world_.logger->Warn(
        "withholding this member's vote, because the torn end of its log may "
        "have held acknowledged entries; start all other members to end the "
        "wait",
        {{"max-election-timeouts", Doubt::kElectionTimeouts}});
  }
  const bool answers_first = AnswersFirst(*output);
  if (!answers_first) SendMessages(&output->messages);
  if (output->sequence != OutputSequence()) Persist(output);
  if (!output->committed.empty()) ApplyOrKeep(output);
  if (answers_first) SendMessages(&output->messages);
  for (const SafeRead& read : output->reads) {
    reads_.SafeFrom(read.index, read.id);
    read_pace_.Ended(read.id);
  }
  for (const ReadId id : output->lost_reads) reads_.Lost(id);
  AnswerReads();
}

// Whether to apply the committed entries, and so reply to their clients, before
// sending the output's messages. A leader does that if there are only a few,
// which delays the followers' news of the commit only briefly. An output with
// new entries to write is never delayed.
bool Shell::AnswersFirst(const Output& output) const {
  return raft_.is_leader() && !output.must_sync && !output.committed.empty() &&
         output.committed.size() < kManyEntries;
}

void Shell::SendMessages(std::vector<Message>* messages) {
  std::vector<Message> plain;
  plain.reserve(messages->size());
  for (Message& message : *messages) {
    if (message.type == MessageType::kTimeoutNow &&
        machine_->IsRemoved(options_.self)) {
      successor_ = message.to;
    }
    if (message.type != MessageType::kSnapshot) {
      if (!space_.Send(&message)) continue;
      if (world_.guard != nullptr && !world_.guard->Send(&message)) continue;
      preference_.Send(&message);
      plain.push_back(std::move(message));
    } else if (apply_.installing()) {
      // Until the installation has ended, there is no complete state to send.
      snapshots_.Postpone(message.to);
    } else {
      snapshots_.Send(std::move(message));
    }
  }
  if (!plain.empty()) world_.transport->Send(std::move(plain));
}

void Shell::PrepareHeartbeats() {
  std::vector<Message> messages;
  const auto add = [&](MessageType type, MemberId to) {
    Message message{
        .type = type, .to = to, .from = options_.self, .term = raft_.term()};
    space_.Send(&message);
    preference_.Send(&message);
    messages.push_back(std::move(message));
  };
  if (const auto* const leader = std::get_if<Leader>(&raft_.role())) {
    for (const Peer& peer : leader->peers) {
      add(MessageType::kHeartbeat, peer.id);
    }
  } else if (raft_.leader() != MemberId()) {
    add(MessageType::kHeartbeatResponse, raft_.leader());
  }
  keeper_.Prepare(std::move(messages));
}

void Shell::Persist(Output* output) {
  LogBatch batch(*output);
  if (output->snapshot) {
    const SnapshotMetadata& metadata = output->snapshot->metadata;
    log_.Restart(metadata.index, metadata.term);
    apply_.Add(*std::move(output->snapshot), output->sequence);
  }
  const uint64_t before = log_.bytes();
  log_.Append(std::move(output->entries));
  if (log_.bytes() > before) snapshots_.Logged(log_.bytes() - before);
  writer_.Write(std::move(batch));
}

void Shell::OnPersisted(OutputSequence sequence) {
  if (ended()) return;
  apply_.Persisted(sequence);
  raft_.Persisted(sequence);
  if (raft_.is_leader()) {
    pace_.Persisted(raft_.log().last_index());
  } else {
    HandleOutputs();  // send the acknowledgement before applying entries
  }
  ApplyReady();
}

// Applies the output's committed entries now, or queues them. A follower with
// many to apply and new entries to write queues them. This thread may also be
// the one that writes the log, and the leader waits only for that write.
void Shell::ApplyOrKeep(Output* output) {
  const bool later = !raft_.is_leader() && output->must_sync &&
                     output->committed.size() >= kManyEntries;
  if (!later && apply_.IsOpen()) {
    if (apply_.Apply(output->committed)) ReleaseLog();
    return;
  }
  apply_.Add(std::move(output->committed));
  if (!later) return;
  world_.loop->Post([this] {
    if (!ended()) CatchUp();
  });
}

void Shell::ApplyReady() {
  const HeartbeatKeeper::Busy busy(&keeper_);
  while (!failed_ && apply_.ApplyNext()) ReleaseLog();
}

void Shell::AnswerReads() {
  const HeartbeatKeeper::Busy busy(&keeper_);
  if (!apply_.installing()) reads_.AnswerUpTo(apply_.applied());
}

void Shell::CatchUp() {
  ApplyReady();
  AnswerReads();
  HandleOutputs();
}

void Shell::OnTick() {
  if (world_.guard != nullptr) {
    const Status belongs = world_.guard->Tick(&raft_);
    if (!belongs.ok()) return Fail(belongs);
  }
  if (options_.syncs_idle_commit) writer_.SyncIdleCommit();
  snapshots_.ReportFailures();
  snapshots_.FollowProgress(std::max(releasable_, log_.FirstInMemory() - 1));
  releasable_ =
      std::max(releasable_, std::min(space_.Tick(), apply_.applied()));
  ReleaseLog();
  PrepareHeartbeats();
  ApplyReady();
  AnswerReads();
}

void Shell::SnapshotTaken(const WalSnapshot& snapshot, LogIndex release,
                          std::function<void(const Status&)> done) {
  releasable_ = std::max(releasable_, release);
  ReleaseLog();
  writer_.SnapshotTaken(snapshot, release, options_.max_wals, std::move(done));
}

void Shell::ReleaseLog() {
  constexpr LogIndex kAll(UINT64_MAX);
  const LogIndex held = snapshots_.LimitRelease(kAll);
  // If disk space is scarce, spill no entries for the receivers of snapshots,
  // because clients' writes need the space more.
  const bool scarce = held != kAll && space_.IsScarce();
  log_.Bound(apply_.applied(), scarce ? kAll : held);
  if (releasable_ < log_.FirstIndex()) return;
  log_.ReleaseTo(
      std::min({releasable_, held, log_.FirstInMemory() + kReleasedEntries}));
}

void Shell::Publish() {
  if (raft_.leader() == MemberId()) {
    seen_.last_term.store(raft_.log().LastTerm().value(),
                          std::memory_order_release);
  }
  seen_.term.store(raft_.term().value(), std::memory_order_release);
  seen_.leader.store(raft_.leader().value(), std::memory_order_release);
  seen_.last.store(raft_.log().last_index().value(), std::memory_order_release);
  seen_.committed.store(raft_.log().committed().value(),
                        std::memory_order_release);
}

ReplicaStatus Shell::status() const {
  return {
      .term = Term(seen_.term.load(std::memory_order_acquire)),
      .leader = MemberId(seen_.leader.load(std::memory_order_acquire)),
      .last_index = LogIndex(seen_.last.load(std::memory_order_acquire)),
      .committed = LogIndex(seen_.committed.load(std::memory_order_acquire)),
      .pending = inbox_->proposals_in_flight(),
      .last_term = Term(seen_.last_term.load(std::memory_order_acquire))};
}

void Shell::Fail(const Status& status) {
  if (std::exchange(failed_, true)) return;
  snapshots_.Stop();
  machine_->Fail(status);
  proposals_.GiveUpAll(status);
  events_.failed();
}

void Shell::Stop() {
  stopped_ = true;
  write_pace_.Stop();
  snapshots_.Stop();
}

void Shell::StopLog() {
  if (const Status status = writer_.Stop(); !status.ok()) {
    world_.logger->Warn("failed to write the last log entries",
                        {{"error", status}});
  }
}

}  // namespace strata::raft
