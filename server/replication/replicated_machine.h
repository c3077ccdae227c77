#ifndef STRATA_SERVER_REPLICATION_REPLICATED_MACHINE_H_
#define STRATA_SERVER_REPLICATION_REPLICATED_MACHINE_H_

#include <functional>
#include <optional>
#include <string>

#include "base/status.h"
#include "base/types.h"
#include "raft/message.h"
#include "raft/options.h"
#include "raft/types.h"
#include "server/replication/replicator.h"
#include "server/replication/transport.h"

namespace strata::server {

// What a RaftReplicator drives, beyond entries. Bound to the node's loop.
class ReplicatedMachine : public StateMachine {
 public:
  // Checks whether the membership change in `entry` is allowed. Every member
  // must reach the same result.
  virtual Status CheckConfChange(const raft::Entry& entry) = 0;
  // If `admitted` is OK, raft has adopted the change and the state must follow.
  // Otherwise the change has no effect. Replies to the proposer.
  virtual void ApplyConfChange(const raft::Entry& entry,
                               const Status& admitted) = 0;
  // Whether more can be applied: what the backend has not taken yet is bounded.
  virtual bool HasRoom() const = 0;
  // Whether damage has stopped the machine, perhaps in the middle of a batch.
  // It then has no room.
  virtual bool IsHalted() const { return false; }
  // Whether this member, or another, is known to have a damaged database.
  virtual bool IsDamaged(MemberId /*member*/) const { return false; }
  // An entry to propose now, which notifies the others of this member's damage.
  virtual std::optional<std::string> TakeDamageNotice() { return std::nullopt; }
  // Describes the state applied so far.
  virtual raft::SnapshotMetadata Applied() const = 0;
  // Completes a kSnapshot message with the state as it is now or a little
  // later; calls `done` on the loop.
  virtual void MakeSnapshot(
      raft::Message message,
      std::function<void(StatusOr<OutgoingSnapshot>)> done) = 0;
  // Replaces the state by that of a snapshot from another member, whose
  // database is on the disk and which is recorded in the log; then calls
  // `done`, on the loop.
  virtual void InstallSnapshot(const raft::Snapshot& snapshot,
                               std::function<void(const Status&)> done) = 0;
  virtual void LeaderChanged(const raft::SoftState& now) = 0;
  // Another member reports that this member was removed from the cluster.
  virtual void Removed() = 0;
  // See Receiver::IsRemoved.
  virtual bool IsRemoved(MemberId member) const = 0;  // any thread
};

}  // namespace strata::server

#endif  // STRATA_SERVER_REPLICATION_REPLICATED_MACHINE_H_
