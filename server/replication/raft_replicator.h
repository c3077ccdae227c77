#ifndef STRATA_SERVER_REPLICATION_RAFT_REPLICATOR_H_
#define STRATA_SERVER_REPLICATION_RAFT_REPLICATOR_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "raft/raft.h"
#include "server/replication/leadership/disk_watch.h"
#include "server/replication/leadership/first_election.h"
#include "server/replication/leadership/leader_transfer.h"
#include "server/replication/raft_inbox.h"
#include "server/replication/raft_replicator_options.h"
#include "server/replication/raft_shell.h"
#include "server/replication/replicated_machine.h"
#include "server/replication/replicator.h"
#include "wal/wal.h"

namespace strata::server {

// One member of several: an entry is decided when a quorum has it on disk.
//
// This class gives raft its inputs: the requests of clients and other members
// (raft_inbox.h), and ticks. RaftShell carries out raft's outputs. Both work on
// the node's loop.
//
// A proposal waits until it is applied here, wherever it was logged: entries
// and proposals are matched by the request's id. One whose outcome is not known
// in time fails with "request timed out", but may still be applied.
//
// A leader whose disk stalls for half an election timeout transfers leadership.
// While the state machine has no capacity, nothing is applied or acknowledged.
//
// Must be stopped, or its loops have ended, before it is destroyed.
class RaftReplicator final : public Replicator {
 public:
  using Options = RaftReplicatorOptions;
  using World = RaftReplicatorDeps;

  // `machine` and all of `world` outlive the replicator.
  RaftReplicator(Options options, const World& world, std::unique_ptr<Wal> wal,
                 ReplicatedMachine* machine);
  ~RaftReplicator() override;

  // Applies what is known to be committed, then starts taking part in raft.
  // Call once, on the loop, before anything else that was posted.
  void Start();

  // Replicator.
  Capabilities capabilities() const override {
    return {.shares_log = true, .elects_leader = true, .changes_members = true};
  }
  void Propose(std::unique_ptr<Proposal> proposal) override;
  void ReadIndex(std::function<void(const Status&)> done) override;
  void SnapshotTaken(const WalSnapshot& snapshot, LogIndex release,
                     std::function<void(const Status&)> done) override;
  // Every acknowledged change is on a quorum's disks, and on the local one.
  Status SyncLog() override { return Status::Ok(); }
  ReplicatorStatus GetStatus() const override { return shell_.status(); }
  void Stop() override;
  // `done` is called on the loop.
  void MoveLeader(MemberId to,
                  std::function<void(const Status&)> done) override;
  bool Awaits(uint64_t id) override {
    return shell_.proposals()->Find(id) != nullptr;
  }
  void Reply(uint64_t id, StatusOr<ApplyResult>&& result, Time now) override;
  std::optional<LogIndex> MatchOf(MemberId member) const override;
  LogIndex last_index() const override { return raft().log().last_index(); }
  std::optional<Term> TermAt(LogIndex index) const override {
    return raft().log().TermAt(index);
  }
  Status CheckMembers(const raft::ConfState& applied) const override;

  // --- The following are bound to the loop ---

  bool leading() const { return raft().is_leader(); }
  // The members in raft's configuration.
  const raft::Configuration& members() const { return raft().configuration(); }
  // A voter that is up to date, can be reached and has responded lately; 0 if
  // there is none. Each quorum check forgets who has responded, so a leader
  // that is `stopping`, and cannot ask again, also takes one that has not.
  MemberId BestSuccessor(bool stopping = false) const;

 private:
  // The proposals that were in flight when this member lost its leader.
  struct Orphans {
    MemberId leader;
    std::vector<uint64_t> ids;
    uint32_t ticks = 0;  // under a new leader
  };

  const raft::Raft& raft() const { return shell_.raft(); }

  void StopListening();
  void GiveUpAll();
  void Drain();
  void Handle(RaftInbox::Work work);
  void TakeRequests();
  void Add(std::unique_ptr<Proposal> proposal);
  // Gives the proposal to raft, or gives it up. False: it must wait for a
  // leader.
  bool Submit(uint64_t id, const Proposal& proposal);
  Status SubmitToRaft(const Proposal& proposal);
  void SubmitParked();
  void AddRead(WaitingReads::Done done);
  void OnTick();
  void ExpireOrphans();
  void NoteLateHeartbeats();
  void HelpElection();
  void CheckDisk();
  void CheckDamage();
  void CheckPreference();
  void LeaderChanged(const raft::SoftState& now);
  // The deadline for a request that arrives now.
  Time Deadline() const;
  Status TimeoutError() const;

  // Constant after construction. The entries are in the shell.
  Options options_;
  const World world_;
  ReplicatedMachine* const machine_;

  RaftInbox inbox_;  // thread-safe

  // Bound to world_.loop.
  RaftShell shell_;
  LeaderTransfer transfer_;
  FirstElection first_election_;
  DiskWatch disk_;
  std::optional<Loop::TimerId> tick_;
  MemberId leader_;
  std::optional<Time> leader_lost_at_;
  std::optional<Orphans> orphans_;
  // When the last heartbeats of this term went out.
  std::optional<Time> heartbeat_at_;
  // The first tick after the last slow apply.
  Time resumed_at_ = {};

  RaftReceiver receiver_;  // thread-safe
  std::atomic<bool> listening_{false};
};

}  // namespace strata::server

#endif  // STRATA_SERVER_REPLICATION_RAFT_REPLICATOR_H_
