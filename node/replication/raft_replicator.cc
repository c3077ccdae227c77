#include "node/replication/raft_replicator.h"

#include "node/limits/space/disk_space.h"

namespace strata::node {

RaftReplicator::RaftReplicator(raft::ReplicaOptions options,
                               raft::ReplicaDeps deps, NodeCounters* counters,
                               DiskSpace* space, std::unique_ptr<Wal> wal,
                               raft::Machine* machine)
    : counters_(counters), space_(space) {
  deps.counters = counters;
  if (space != nullptr) {
    deps.space = &space_;
    // The callback holds a shared_ptr to the DiskSpace, and each received file
    // keeps a copy of it. That keeps deps.env alive, which the DiskSpace owns,
    // if the transport destroys such a file after the node.
    options.incoming.disk_full = [space = space->shared_from_this()] {
      space->gate()->SetStall(SpaceGate::Stall::kBehind, true);
    };
  }
  replica_.emplace(std::move(options), deps, std::move(wal), machine);
}

ReplicatorStatus RaftReplicator::GetStatus() const {
  const raft::ReplicaStatus status = replica_->GetStatus();
  return {.term = status.term,
          .leader = status.leader,
          .last_index = status.last_index,
          .committed = status.committed,
          .pending = status.pending,
          .last_term = status.last_term};
}

void RaftReplicator::Reply(uint64_t id, StatusOr<ApplyResult>&& result,
                           Time now) {
  const std::unique_ptr<raft::Proposal> taken = replica_->Take(id);
  if (taken == nullptr) return;
  const auto& proposal = static_cast<const Proposal&>(*taken);
  proposal.CountTime(/*decided=*/true, now);
  proposal.reply(std::move(result));
}

}  // namespace strata::node
