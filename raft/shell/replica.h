#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "raft/raft.h"
#include "raft/shell/inbox.h"
#include "raft/shell/leadership/disk_watch.h"
#include "raft/shell/leadership/first_election.h"
#include "raft/shell/leadership/leader_transfer.h"
#include "raft/shell/machine.h"
#include "raft/shell/proposal.h"
#include "raft/shell/replica_options.h"
#include "raft/shell/shell.h"
#include "wal/wal.h"

namespace strata::raft {

// Runs Raft for one member of a cluster. An entry is committed when a quorum
// has it on disk.
//
// This class gives raft its inputs: the requests of clients and other members
// (inbox.h), and ticks. Shell carries out raft's outputs. Both work on
// the node's loop.
//
// A proposal waits until it is applied here, wherever it was logged: entries
// and proposals are matched by the proposal's id. One whose outcome is not
// known in time fails with "request timed out", but may still be applied.
//
// A leader whose disk stalls for half an election timeout transfers leadership.
// While the state machine has no capacity, nothing is applied or acknowledged.
//
// Must be stopped, or its loops have ended, before it is destroyed.
class Replica {
 public:
  // `machine` and all of `world` outlive the replica.
  Replica(ReplicaOptions options, const ReplicaDeps& world,
          std::unique_ptr<Wal> wal, Machine* machine);
  ~Replica();

  // Applies what is known to be committed, then starts taking part in raft.
  // Call once, on the loop.
  void Start();

  // --- Any thread ---

  // If too many proposals wait, or after Stop, the proposal fails on the
  // caller's thread.
  void Propose(std::unique_ptr<Proposal> proposal);
  // Calls `done` once the machine has been given every entry that was committed
  // before this call. Like Propose, it fails on the caller's thread if too many
  // reads wait, or after Stop.
  void ReadIndex(std::function<void(const Status&)> done);
  // Asks the leader to transfer its leadership. `done` is called on the loop.
  void MoveLeader(MemberId to, std::function<void(const Status&)> done);
  // Retries now, instead of at the next tick, the committed entries that wait
  // for capacity in the machine, and the proposals that raft could not take.
  void Resume();
  // Stops the member permanently, as a failed sync would.
  void Fail(const Status& status);
  ReplicaStatus GetStatus() const { return shell_.status(); }
  // How long the oldest write that is not yet durable has waited for the disk.
  Duration LogWaits() const { return shell_.LogWaits(); }
  // Fails the waiting requests, and finishes the log's writes. It blocks, so do
  // not call it on one of the loops.
  void Stop();

  // --- The following are bound to the loop ---

  // Records that a snapshot file covers the log up to `snapshot.index`, and
  // releases the log before `release`; then calls `done`.
  void SnapshotTaken(const WalSnapshot& snapshot, LogIndex release,
                     std::function<void(const Status&)> done);
  // The machine calls these for a committed entry that came without its
  // proposal, such as a forwarded one. Awaits returns whether the proposal with
  // this id waits here. Take hands it over, so that the machine can reply to
  // it.
  bool Awaits(uint64_t id) { return shell_.proposals()->Find(id) != nullptr; }
  std::unique_ptr<Proposal> Take(uint64_t id) {
    return shell_.proposals()->Take(id);
  }
  // How much of the log `member` is known to have. Empty if this member does
  // not lead or `member` is not a peer.
  std::optional<LogIndex> MatchOf(MemberId member) const;
  LogIndex last_index() const { return raft().log().last_index(); }
  // Returns the term of the entry at `index`, or nullopt if the entry is not in
  // the part of the log that is kept for other members.
  std::optional<Term> TermAt(LogIndex index) const {
    return raft().log().TermAt(index);
  }
  // Returns an Internal error if raft's configuration differs from `applied`,
  // the membership according to the applied entries.
  Status CheckMembers(const ConfState& applied) const;
  bool leading() const { return raft().is_leader(); }
  // The members in raft's configuration.
  const Configuration& members() const { return raft().configuration(); }
  // Returns the best voter to transfer leadership to: one that is reachable,
  // has responded recently and has the most log. Returns 0 if there is none.
  // Each quorum check clears the record of responses, so a leader that is
  // `stopping`, and cannot try again later, also accepts a voter without one.
  MemberId BestSuccessor(bool stopping = false) const;

 private:
  // The proposals that were in flight when this member lost its leader.
  struct Orphans {
    MemberId leader;
    std::vector<uint64_t> ids;
    uint32_t ticks = 0;  // under a new leader
  };

  // The commit index at a time when committed entries were waiting for the
  // machine. See ExpiredUpTo.
  struct Backlog {
    Time at;
    LogIndex committed;
  };

  const Raft& raft() const { return shell_.raft(); }

  void StopListening();
  void GiveUpAll();
  void Drain();
  void Handle(Inbox::Work work);
  void TakeRequests();
  void Add(std::unique_ptr<Proposal> proposal);
  // Gives the proposal to raft, or fails it. Returns false if it must be
  // retried later, because there is no leader, too much is in flight, or an
  // earlier membership change is pending.
  bool Submit(uint64_t id, Proposal* proposal);
  bool HasRoomFor(const Proposal& proposal);
  Status SubmitToRaft(Proposal* proposal);
  void SubmitParked();
  void AddRead(WaitingReads::Done done);
  void OnTick();
  Time ExpiredUpTo();
  void ExpireOrphans();
  void NoteLateHeartbeats();
  void HelpElection();
  void CheckDisk();
  void CheckDamage();
  void CheckPreference();
  void LeaderChanged(const SoftState& now);
  // The deadline for a request that arrives now.
  Time Deadline() const;
  Duration Patience() const;
  Status TimeoutError() const;

  // Constant after construction. shell_ has taken the log entries out of
  // options_.
  ReplicaOptions options_;
  const ReplicaDeps world_;
  Machine* const machine_;

  Inbox inbox_;  // thread-safe

  // Bound to world_.loop.
  Shell shell_;
  LeaderTransfer transfer_;
  FirstElection first_election_;
  DiskWatch disk_;
  std::optional<Loop::TimerId> tick_;
  MemberId leader_;
  std::optional<Time> leader_lost_at_;
  std::optional<Orphans> orphans_;
  std::optional<Backlog> backlog_;
  // Whether a proposal waits because too much is in flight (HasRoomFor).
  bool waits_for_room_ = false;
  // When the last heartbeats of this term went out.
  std::optional<Time> heartbeat_at_;
  // The time of the first tick after a slow apply last blocked the loop.
  Time resumed_at_ = {};

  InboxReceiver receiver_;  // thread-safe
  std::atomic<bool> listening_{false};
};

}  // namespace strata::raft
