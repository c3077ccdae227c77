#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "node/replication/cluster_space.h"
#include "node/replication/replicator.h"
#include "node/stats/node_stats.h"
#include "raft/shell/replica.h"
#include "wal/wal.h"

namespace strata::node {

// The Replicator of a member of a Raft cluster. raft::Replica does the work
// (raft/shell/replica.h). This class passes etcd's requests to it, and supplies
// the policy for full disks (cluster_space.h).
class RaftReplicator final : public Replicator {
 public:
  // Sets `deps.counters` and `deps.space` from `counters` and `space`. `space`
  // may be null. All pointers outlive the replicator.
  RaftReplicator(raft::ReplicaOptions options, raft::ReplicaDeps deps,
                 NodeCounters* counters, DiskSpace* space,
                 std::unique_ptr<Wal> wal, raft::Machine* machine);

  raft::Replica* replica() { return &*replica_; }

  Capabilities capabilities() const override {
    return {.shares_log = true, .elects_leader = true, .changes_members = true};
  }
  void Propose(std::unique_ptr<Proposal> proposal) override {
    proposal->times = &counters_->request_times;
    replica_->Propose(std::move(proposal));
  }
  void ReadIndex(std::function<void(const Status&)> done) override {
    replica_->ReadIndex(std::move(done));
  }
  void SnapshotTaken(const WalSnapshot& snapshot, LogIndex release,
                     std::function<void(const Status&)> done) override {
    replica_->SnapshotTaken(snapshot, release, std::move(done));
  }
  // Every acknowledged change is on a quorum's disks, and on the local one.
  Status SyncLog() override { return Status::Ok(); }
  ReplicatorStatus GetStatus() const override;
  void Stop() override { replica_->Stop(); }
  // `done` is called on the loop.
  void MoveLeader(MemberId to,
                  std::function<void(const Status&)> done) override {
    replica_->MoveLeader(to, std::move(done));
  }
  bool Awaits(uint64_t id) override { return replica_->Awaits(id); }
  void Reply(uint64_t id, StatusOr<ApplyResult>&& result, Time now) override;
  std::optional<LogIndex> MatchOf(MemberId member) const override {
    return replica_->MatchOf(member);
  }
  LogIndex last_index() const override { return replica_->last_index(); }
  std::optional<Term> TermAt(LogIndex index) const override {
    return replica_->TermAt(index);
  }
  Status CheckMembers(const raft::ConfState& applied) const override {
    return replica_->CheckMembers(applied);
  }

 private:
  NodeCounters* const counters_;
  ClusterSpace space_;
  std::optional<raft::Replica> replica_;  // set by the constructor
};

}  // namespace strata::node
