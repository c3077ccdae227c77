#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/configuration.h"
#include "raft/doubt.h"
#include "raft/log.h"
#include "raft/log_storage.h"
#include "raft/message.h"
#include "raft/options.h"
#include "raft/role.h"
#include "raft/types.h"

namespace strata::raft {

// One member of a Raft cluster. It uses etcd's messages, so its peers may run
// etcd 3.4 or later. In this folder, "paper" is the extended version of "In
// Search of an Understandable Consensus Algorithm" (Ongaro and Ousterhout,
// 2014), and "thesis" is Ongaro's "Consensus: Bridging Theory and Practice".
//
// This class is a deterministic state machine: it has no I/O, clock or thread,
// and its randomness comes from a seed. Its caller, the shell, feeds it events
// and performs the resulting actions:
//
//   raft.Tick(); raft.Step(message); raft.Propose(data); ...   // events
//   raft.TakeOutput(&output);                                  // actions
//   send(output.messages);                      // now, before the disk
//   write(output.snapshot, output.hard_state, output.entries);
//   ...sync...  raft.Persisted(output.sequence);               // later
//   ...apply(output.committed)...  raft.Applied(index);        // later
//
// - All of `messages` may be sent immediately. A message that depends on
//   persistent state (a vote, a vote request, an acknowledgement of entries) is
//   held here until Persisted() covers that state, and dropped if the term has
//   changed by then. A leader sends its appends in parallel with its own disk
//   write (thesis 10.2.1).
// - Outputs are persisted in order; any number may be in flight. Persisted()
//   covers all outputs up to its sequence. Entries that a later output replaced
//   before they were durable do not count when they become so.
// - A hard state is written whenever one is given, with or without a sync: an
//   entry must never be durable without the commit index that came before it.
// - Timing affects only availability, never safety (paper 5.6).
//
// Configuration changes take effect when they are applied, as in etcd's raft
// and unlike in the thesis: mixed clusters must agree on it. Therefore a leader
// appends no change before the one before it is applied (pending_conf_index),
// and no member campaigns with a committed change that it has not applied.
//
// Everything inside is bounded by RaftOptions. Used by one thread. The storage
// is borrowed.
class Raft {
 public:
  // REQUIRES: options.id is set, heartbeat_ticks < election_ticks; `start` is
  // what `storage` and the state machine hold
  Raft(const RaftOptions& options, const RaftStart& start,
       const LogStorage* storage);
  Raft(const Raft&) = delete;
  Raft& operator=(const Raft&) = delete;

  // --- Events ---

  // A tick of the shell's clock has passed.
  void Tick();
  // Handles a message. Returns InvalidArgument if it is malformed, and an error
  // with Reason::kLogContradicted if it contradicts a committed entry; the log
  // is then unchanged, and the member must stop.
  Status Step(Message message);

  // Proposes an entry; a follower forwards it to the leader (thesis 6.2). OK
  // means only that it is in flight: it may be lost, or be committed without
  // this member learning of it. Unavailable if there is no leader or leadership
  // is being transferred; ResourceExhausted if too many bytes are uncommitted.
  Status Propose(std::string data);
  // Like Propose, for a configuration change (thesis 4). A leader returns
  // FailedPrecondition if an earlier change is not yet applied, or if the
  // change is invalid for the state of joint consensus. If such a change is
  // forwarded, the leader replaces it with an empty entry.
  Status ProposeConfChange(const ConfChange& change);
  Status ProposeConfChange(const ConfChangeV2& change);
  // Starts a linearizable read (thesis 6.4). Output::reads later has its read
  // index, or Output::lost_reads reports that no leader responded for ten
  // election timeouts. ResourceExhausted if too many reads are pending.
  Status ReadIndex(ReadId id);
  // Transfers leadership to the voter `to` (thesis 3.10); a follower forwards
  // the request. The leader stops accepting proposals, brings `to` up to date,
  // and aborts the transfer after election_ticks.
  void TransferLeadership(MemberId to);
  // Starts an election without waiting for the timeout (paper 5.2).
  void Campaign();
  // Reports that the host of `member` refuses connections. If it was the
  // leader, the election timeout is shortened. Safety does not depend on this.
  void ReportGone(MemberId member);
  // Reports a lost message, so that the leader stops pipelining to `member`.
  void ReportUnreachable(MemberId member);
  // Reports whether `member` received the whole snapshot. Call it for every
  // kSnapshot message: until then the member gets no entries. The shell adds
  // the data to that message. It should send the current state and its
  // metadata, because a receiver rejects a snapshot from before it joined.
  void ReportSnapshot(MemberId member, bool ok);

  // --- Actions ---

  // Overwrites *output, reusing its memory.
  void TakeOutput(Output* output);
  // Reports that all outputs up to `sequence` are durable, or only written if
  // they had no must_sync.
  void Persisted(OutputSequence sequence);
  // Applies a committed configuration change, and returns the new configuration
  // for the shell to store. Call it in log order on every member, unless every
  // member's shell rejects the change. An invalid change returns
  // FailedPrecondition on all members and has no effect.
  StatusOr<ConfState> ApplyConfChange(const ConfChangeV2& change);
  // Advances lastApplied to `index`, including configuration changes. Call it
  // with a snapshot's index as soon as that is installed, before later entries
  // are applied: the snapshot's configuration takes effect then.
  void Applied(LogIndex index);

  // --- State, for the shell's decisions, metrics and tests ---

  MemberId id() const { return options_.id; }
  Term term() const { return term_; }
  MemberId vote() const { return vote_; }
  MemberId leader() const;
  RoleName role_name() const;
  bool is_leader() const { return std::holds_alternative<Leader>(role_); }
  const Role& role() const { return role_; }
  const Log& log() const { return log_; }
  const Configuration& configuration() const { return configuration_; }
  // Whether a kPropose message would be appended or forwarded. Otherwise it is
  // dropped without notice.
  bool TakesProposals() const;
  // Whether this member may become a candidate.
  bool Promotable() const;
  // Whether the log may still lack acknowledged entries (doubt.h).
  bool in_doubt() const { return doubt_.has_value(); }

 private:
  // raft.cc
  void ResetElection(Term term);
  void BecomeFollower(Term term, MemberId leader);
  bool InLease() const;
  bool StepHigherTerm(const Message& message);
  void StepLowerTerm(const Message& message);
  Status StepWithoutTerm(Message message);
  Status StepRole(Message message);
  Status CheckMessage(const Message& message) const;
  void Send(Message message);
  void SendWhenDurable(Message message);
  const Follower* follower() const { return std::get_if<Follower>(&role_); }
  Candidate* candidate() { return std::get_if<Candidate>(&role_); }
  Leader* leading() { return std::get_if<Leader>(&role_); }

  // election.cc
  void TickElection();
  void StartElection(bool transfer);
  bool HasUnappliedChange() const;
  void BecomePreCandidate();
  void BecomeCandidate(bool transfer);
  void BecomeLeader();
  void AskForVotes(MessageType type, Term term, bool transfer);
  void CountVote(MemberId from, bool granted);
  bool MayVoteFor(LogIndex last, Term last_term);
  void HandleVoteRequest(const Message& message);
  void HandleVoteResponse(const Message& message);
  void LearnCommit(const Message& refusal);
  void WinPreVote();

  // follower.cc
  Status HearLeader(Message message);
  void ResolveDoubt(LogIndex leader_commit);
  Status CheckLeaderEntry(LogIndex index, Term term) const;
  Status HandleAppend(Message message);
  Status HandleHeartbeat(const Message& message);
  Status HandleSnapshot(Message message);
  bool Restore(Snapshot* snapshot);
  void SendRefusal(const Message& message);
  void SendAccepted(LogIndex index);
  Status Forward(Entry entry);
  void HandleReadIndexResponse(const Message& message);

  // leader.cc
  void TickLeader();
  bool QuorumActive();
  void SendHeartbeats();
  Status ProposeEntry(Entry entry);
  Status AdmitProposal(uint64_t bytes) const;
  Status AdmitConfChange(const Entry& entry) const;
  void AppendAsLeader(Entry entry);
  Status HandleProposals(Message message);
  LogIndex MatchOf(MemberId member) const;
  bool MaybeCommit();
  bool CommittedInTerm() const;
  void HandleReadIndex(Message message);
  bool ConfirmsItself(const Message& read) const;
  void StartReadRound();
  void ConfirmReads();
  void AnswerRead(ReadRounds::Request request);
  void HandleTransfer(MemberId to);
  void FinishTransfer(Peer* peer);

  // replication.cc
  bool SendAppends();
  bool SendAppend(Peer* peer, uint64_t max_bytes, uint64_t* sent);
  bool SendSnapshot(Peer* peer);
  void HandleAppendResponse(const Message& message);
  void HandleAccepted(Peer* peer, LogIndex index);
  void HandleRefused(Peer* peer, const Message& message);
  void HandleHeartbeatResponse(const Message& message);

  // membership.cc
  void SwitchTo(Configuration configuration);
  void UpdatePeers(Leader* leader);
  Progress NewProgress() const;
  void MaybeLeaveJoint();
  void BeginRetirement();
  void MaybeRetire();

  // output.cc
  void FlushReads();
  void TakeDurable(Output* output);
  void ReleaseHeld(OutputSequence persisted);

  const RaftOptions options_;
  const LogStorage* const storage_;

  Random random_;
  Log log_;
  Configuration configuration_;
  // The configurations of snapshots that are not yet applied.
  std::deque<std::pair<LogIndex, Configuration>> restored_members_;
  Term term_;
  MemberId vote_;
  Role role_;
  // Ticks since the leader's last message; on a leader, since the last quorum
  // check.
  uint32_t election_elapsed_ = 0;
  uint32_t election_timeout_ = 0;
  std::optional<Doubt> doubt_;
  LocalReads local_reads_;

  // The contents of the next output.
  std::vector<Message> messages_;
  std::vector<SafeRead> reads_;
  std::vector<ReadId> lost_reads_;
  std::vector<std::string> read_contexts_;
  uint64_t forwarded_bytes_ = 0;  // proposals in messages_
  HardState given_hard_state_;
  SoftState given_soft_state_;

  // Outputs that are not yet durable, and the messages that wait for them.
  struct InFlight {
    OutputSequence sequence;
    LogIndex last;
    Term last_term;
    Term term;
    LogIndex snapshot;
  };
  struct Held {
    std::optional<OutputSequence> sequence;  // none: the next output's
    Message message;
  };
  OutputSequence last_sequence_;
  OutputSequence last_sync_sequence_;
  OutputSequence persisted_;
  Term durable_term_;
  std::deque<InFlight> in_flight_;
  std::deque<Held> held_;
};

}  // namespace strata::raft
