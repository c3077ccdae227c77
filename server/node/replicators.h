#ifndef STRATA_SERVER_NODE_REPLICATORS_H_
#define STRATA_SERVER_NODE_REPLICATORS_H_

#include <functional>
#include <memory>

#include "base/status.h"
#include "base/types.h"
#include "server/directory/data_dir.h"
#include "server/members/member_context.h"
#include "server/node/proposals.h"
#include "server/replication/local_replicator.h"
#include "server/replication/raft_replicator.h"
#include "wal/wal.h"

namespace strata::server {

// Owns the replicator: the local log if the member is alone, or else raft.
// A member that is alone goes over to raft when another member is to be added.
//
// Before this object is destroyed, it must be stopped or its loops must have
// ended. It is destroyed before the parts that the replicators call.
class Replicators {
 public:
  // All outlive this object. `start_raft` is called on the member's loop when a
  // member that was alone has gone over to raft, and starts it.
  Replicators(MemberContext* member, ReplicatedMachine* machine,
              Proposals* proposals, std::function<void()> start_raft)
      : member_(member),
        machine_(machine),
        proposals_(proposals),
        start_raft_(std::move(start_raft)) {}

  // Fails if the backend does not support a cluster of several members.
  static Status CheckBackend(const NodeOptions& options);

  // Call one of these before anything is proposed. OpenAlone is for a single
  // member that has applied its whole log. OpenRaft takes the log of `dir`,
  // which is applied up to `applied`; the caller then starts raft.
  void OpenAlone(LogPosition position, std::unique_ptr<Wal> wal);
  void OpenRaft(DataDir* dir, LogIndex applied);

  // Calls `done` when others can be added to this member: at once if it has
  // raft, else on the loop after it has gone over. Any thread.
  void Grow(std::function<void(const Status&)> done);

  // A member that is alone stays alone from now on. Blocks; not on the loop.
  void StayAlone();
  // A leader hands over to another member, so that the others need not wait for
  // an election timeout. REQUIRES: raft decides. Blocks; not on the loop.
  void HandOver();
  // Replicator::Stop.
  void Stop() { replicator_->Stop(); }

 private:
  Status GrowNow();  // on the loop
  std::unique_ptr<RaftReplicator> MakeRaft(RaftReplicator::Options options,
                                           std::unique_ptr<Wal> wal);
  void Use(std::unique_ptr<Replicator> replicator);

  MemberContext* const member_;
  ReplicatedMachine* const machine_;
  Proposals* const proposals_;
  const std::function<void()> start_raft_;

  bool stays_alone_ = false;  // bound to the member's loop
  std::unique_ptr<Replicator> replicator_;
  // Set once a single member has switched to raft; replicator_ then forwards
  // everything to it.
  std::unique_ptr<RaftReplicator> grown_;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_NODE_REPLICATORS_H_
