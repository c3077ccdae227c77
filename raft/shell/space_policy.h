#pragma once

#include "base/status.h"
#include "base/types.h"
#include "raft/log_storage.h"
#include "raft/message.h"
#include "raft/raft.h"

namespace strata::raft {

// Hooks through which the owner of a Replica can track the members' free disk
// space and react to a full disk. The defaults do nothing, so a member with a
// full disk simply retries its write. Bound to the node's loop.
class SpacePolicy {
 public:
  virtual ~SpacePolicy() = default;

  // Called before any other method. Both pointers stay valid during all later
  // calls.
  virtual void Attach(const Raft* /*raft*/, const LogStorage* /*log*/) {}

  // These see each message before raft gets it, and before it is sent. Both may
  // change the message, and return false if it is to be dropped.
  virtual bool Receive(Message* /*message*/) { return true; }
  virtual bool Send(Message* /*message*/) { return true; }
  // Called at every tick. Returns an index up to which the leader is to release
  // its log, so that raft sends a follower a snapshot; or 0.
  virtual LogIndex Tick() { return {}; }

  // Whether this leader's disk is full, and a quorum of the others' is not.
  virtual bool ShouldTransfer() const { return false; }
  virtual bool IsFull(MemberId /*follower*/) const { return false; }
  // Whether this member's disk has too little space to store entries for the
  // receiver of a snapshot (see LogSpill).
  virtual bool IsScarce() const { return false; }
  // Why a linearizable read should be tried at another member, or OK.
  virtual Status CheckRead() const { return Status::Ok(); }
  // The error for a proposal that has timed out, or OK if space is not to
  // blame.
  virtual Status ExplainTimeout() const { return Status::Ok(); }

  // Reports that a write of the log has begun or ceased to wait for disk space.
  // Called on the log's loop.
  virtual void SetLogBlocked(bool /*blocked*/) {}
};

}  // namespace strata::raft
