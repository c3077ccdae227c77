#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "raft/group/applier.h"
#include "raft/group/directory.h"
#include "raft/group/gate.h"
#include "raft/group/message_filter.h"
#include "raft/group/roster.h"
#include "raft/group/snapshots.h"
#include "raft/shell/machine.h"
#include "raft/shell/replica.h"
#include "strata/raft.h"

namespace strata::raft {

// One member of a Raft group that replicates a program's own StateMachine. It
// receives the committed entries from a Replica (raft/shell/), through the
// Machine interface. It starts no thread and opens no socket, so the simulator
// can run the same code as library/raft/.
//
// Must be stopped, or its loops have ended, before it is destroyed.
class GroupMember final : private Machine {
 public:
  using Done = std::function<void(const Status&)>;

  // The member's dependencies, which must all outlive it.
  struct World {
    Loop* loop = nullptr;  // runs Raft; called "the node's loop" below
    Loop* log = nullptr;
    Loop* apply = nullptr;
    Loop* saver = nullptr;
    // Runs the log's background work. May be null.
    Loop* background = nullptr;
    Transport* transport = nullptr;
    // Must differ between members and between starts.
    uint64_t random_seed = 0;
  };

  // Opens the directory, and restores the snapshot. Call it on `world.apply`,
  // or before that loop runs anything. REQUIRES: the options are valid
  static StatusOr<std::unique_ptr<GroupMember>> Open(
      const std::string& directory, const RaftGroupOptions& options,
      StateMachine* machine, const World& world);
  ~GroupMember() override;

  // The URL of a member's address.
  static std::string UrlOf(const RaftGroupOptions& options,
                           const std::string& address);
  // Adds to an error of the data what the user can do about it.
  static Status AdviseToReplace(const Status& status);

  // --- Any thread. The errors follow the rule of RaftGroup. ---

  // Begins to take part in the group.
  void Start();
  // Returns OK if the member accepts requests, or else the reason why it
  // refuses all of them.
  Status CheckOpen() const;
  // See the methods of the same names in RaftGroup. If `counted` is true, the
  // request counts against the limit on waiting requests. Blocking calls pass
  // false, because the number of threads already limits them.
  Status Propose(std::string_view command, RaftGroup::Applied done,
                 bool counted);
  Status ReadBarrier(Done done, bool counted);
  // These two call `done` on any thread.
  void Change(const SeatChange& change, const Done& done);
  void TransferLeadership(const std::string& name, const Done& done);
  RaftStatus GetStatus() const;
  // If this member is the leader, transfers leadership to another member.
  // `done` may never be called.
  void HandOver(const std::function<void()>& done);
  // Stops the member, and blocks until none of its tasks runs on the loops any
  // more. Do not call it on one of those loops.
  void Stop();

 private:
  class Request;

  GroupMember(GroupDirectory dir, const RaftGroupOptions& options,
              StateMachine* machine, const World& world);
  Status Recover();
  ReplicaOptions TakeReplicaOptions();

  // Machine.
  void Apply(std::span<const CommittedEntry> entries) override;
  void Fail(const Status& status) override;
  Status CheckConfChange(const Entry& entry) override;
  void ApplyConfChange(const Entry& entry, const Status& admitted) override;
  bool HasRoom() const override { return applier_.HasRoom(); }
  // A slow state machine is no reason to transfer leadership, because every
  // other member has to apply the same commands.
  bool WaitsForDisk() const override { return false; }
  SnapshotMetadata Applied() const override;
  void MakeSnapshot(
      Message message,
      std::function<void(StatusOr<OutgoingSnapshot>)> done) override;
  void InstallSnapshot(const Snapshot& snapshot, Done done) override;
  void LeaderChanged(const SoftState& now) override;
  void Removed() override;
  bool IsRemoved(MemberId member) const override {
    return gate_.IsRemoved(member);
  }

  // member.cc; on the node's loop.
  void ApplyEntry(const CommittedEntry& committed, Applier::Batch* batch);
  void FollowRoster();
  void ReportLeader();
  void Dial(const std::string& name, const std::string& address);
  void EnterGroup(uint64_t group);
  Snapshot State() const;
  // Runs `task` on the loop after `delay`, unless the member has failed by
  // then.
  void Later(Duration delay, std::function<void()> task);
  // Any thread.
  std::string NameOf(MemberId member) const;
  // Makes the member refuse all further calls with `status`. Returns false if
  // an error was already set.
  bool SetError(const Status& status);
  Status error() const;

  // requests.cc; any thread.
  Status Admit(uint64_t bytes, bool counted);
  void Release(uint64_t count, uint64_t bytes);
  // Stops adding newly proposed commands to the batch `commands`.
  void Close(const Commands* commands);
  std::string CauseOfTimeout() const;
  Status Explain(const Status& why, bool may_take_effect) const;
  // On the node's loop.
  void ClaimSeat();
  Status CheckReachable(const SeatChange& change) const;
  Status CheckRunning(const SeatChange& change) const;
  void WhenAllowed(const std::function<Status()>& check, Time deadline,
                   const Done& done);
  void RunRetries();

  const RaftGroupOptions options_;
  const World world_;
  const MemberId self_;
  // An ID of this run of this member. The entries that it proposes carry the
  // ID, so that it recognizes them when they are committed.
  const uint64_t origin_;
  GroupDirectory dir_;
  ShellCounters counters_;
  Gate gate_;
  MessageFilter filter_{world_.loop, world_.transport, &gate_};
  Applier applier_;
  GroupSnapshots snapshots_;
  std::optional<Replica> replica_;    // set by Open
  std::shared_ptr<FileWatch> files_;  // the log's; set by Open

  // Bound to the node's loop.
  Roster roster_;
  // The index and term of the last entry that was passed to the applier, or
  // that a snapshot covers.
  LogIndex index_;
  Term term_;
  uint64_t commands_ = 0;  // the number of commands up to index_
  // The number of commands that the state machine had already stored in its own
  // files when the member started (StateMachine::DurableIndex).
  uint64_t durable_commands_ = 0;
  uint64_t bytes_since_snapshot_ = 0;
  std::set<MemberId> dialed_;  // the peers that the transport connects to
  MemberId leader_;
  std::string reported_leader_;
  bool is_claiming_ = false;
  bool has_warned_of_address_ = false;
  // The calls of WhenAllowed that wait for their next attempt.
  std::vector<std::function<void()>> retries_;

  std::atomic<uint64_t> last_id_ = 0;
  // The number of calls that are still passing their request to replica_. Stop
  // waits until it is 0.
  std::atomic<int> entering_ = 0;
  // The number and size of the waiting requests that are `counted` (see
  // Propose).
  std::atomic<uint64_t> waiting_ = 0;
  std::atomic<uint64_t> waiting_bytes_ = 0;
  std::atomic<bool> has_error_ = false;
  std::atomic<bool> has_failed_ = false;
  mutable Mutex mutex_;
  Status error_ GUARDED_BY(mutex_);
  // The batch to which the next proposed command is added, if it fits.
  std::shared_ptr<Commands> open_ GUARDED_BY(mutex_);
};

}  // namespace strata::raft
