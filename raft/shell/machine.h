#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "base/status.h"
#include "base/types.h"
#include "raft/message.h"
#include "raft/options.h"
#include "raft/shell/proposal.h"
#include "raft/shell/transport.h"
#include "raft/types.h"

namespace strata::raft {

// The state that a Replica's log changes: the key-value member, or a program's
// own (raft/group/). Bound to the node's loop.
class Machine {
 public:
  virtual ~Machine() = default;

  // Applies a batch in order, and replies to its proposals.
  virtual void Apply(std::span<const CommittedEntry> entries) = 0;
  // The member has failed permanently, for example in a sync. Nothing that is
  // proposed from now on will be decided.
  virtual void Fail(const Status& status) = 0;
  // Checks whether the membership change in `entry` is allowed. Every member
  // must reach the same result.
  virtual Status CheckConfChange(const Entry& entry) = 0;
  // If `admitted` is OK, raft has adopted the change and the state must follow.
  // Otherwise the change has no effect. Replies to the proposer.
  virtual void ApplyConfChange(const Entry& entry, const Status& admitted) = 0;
  // Whether more can be applied: the machine bounds its own backlog.
  virtual bool HasRoom() const = 0;
  // Whether the machine is blocked by this member's disk, in which case a
  // leader should transfer leadership.
  virtual bool WaitsForDisk() const { return !HasRoom(); }
  // Whether damaged data has stopped the machine, perhaps in the middle of a
  // batch. HasRoom() is then false.
  virtual bool IsHalted() const { return false; }
  // Whether this member, or another, is known to have a damaged database.
  virtual bool IsDamaged(MemberId /*member*/) const { return false; }
  // Returns the data of an entry that tells the other members that this
  // member's database is damaged, if such an entry should be proposed now.
  virtual std::optional<std::string> TakeDamageNotice() { return std::nullopt; }
  // Describes the state applied so far.
  virtual SnapshotMetadata Applied() const = 0;
  // Completes a kSnapshot message with the state as it is now or a little
  // later; calls `done` on the loop.
  virtual void MakeSnapshot(
      Message message,
      std::function<void(StatusOr<OutgoingSnapshot>)> done) = 0;
  // Replaces the state by that of a snapshot from another member, whose
  // database is on the disk and which is recorded in the log; then calls
  // `done`, on the loop.
  virtual void InstallSnapshot(const Snapshot& snapshot,
                               std::function<void(const Status&)> done) = 0;
  virtual void LeaderChanged(const SoftState& now) = 0;
  // Another member reports that this member was removed from the cluster.
  virtual void Removed() = 0;
  // See Receiver::IsRemoved.
  virtual bool IsRemoved(MemberId member) const = 0;  // any thread
};

}  // namespace strata::raft
