#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "node/limits/space/space_claim.h"
#include "node/state/apply_result.h"
#include "raft/shell/machine.h"
#include "raft/shell/proposal.h"
#include "raft/types.h"
#include "snapshot/snap_file.h"
#include "wal/wal.h"

namespace etcdserverpb {
class InternalRaftRequest;
}

namespace strata::node {

class RequestTimes;  // node/stats/request_times.h

// The largest request that fits into an entry.
inline constexpr uint64_t kMaxProposalBytes = uint64_t{512} << 20;

// How a request is to be written. Only a replicator that shares no log heeds
// the last two.
struct WriteTerms {
  // Whether the log is synced before the reply; unset: as the durability mode
  // says. A replicator may always sync.
  std::optional<bool> sync = std::nullopt;
  // Borrowed until the reply. It is called on the loop when all earlier entries
  // are applied. Its error is the reply, and the request is then not logged.
  const std::function<Status()>* condition = nullptr;
  // The request comes from the caller of Replicator::HoldWrites.
  bool passes_hold = false;
};

// A request in flight through the log. Created by the proposer, owned by the
// replicator until `reply` has been called, exactly once. Lease revocations,
// compactions, alarms and lease checkpoints set `vital`, which lets them exceed
// the limits of the queue.
struct Proposal final : raft::Proposal {
  uint64_t id() const override;
  std::string Encode() const override;
  void Fail(const Status& why) override { reply(why); }
  void NoteGivenUp(Time now) override { CountTime(/*decided=*/false, now); }
  // Adds the time since `proposed` to `times`.
  void CountTime(bool decided, Time now) const;

  // The request that is logged and applied, unless there is a `conf_change`. It
  // is borrowed, and stays valid until `reply` has returned. Protobuf caches
  // the sizes of its parts, so it must not change after `bytes` was computed
  // with ByteSizeLong().
  const etcdserverpb::InternalRaftRequest* request = nullptr;
  WriteTerms terms = {};
  // When the proposal was accepted, and when its batch began and became
  // durable.
  Time proposed = {};
  Time batch_began = {};
  Time logged = {};
  RequestTimes* times = nullptr;  // may be null
  // Held until the proposal is destroyed.
  SpaceClaim space = {};
  // If set, a replicator that shares no log calls it just before it logs the
  // request, with all earlier entries applied. It may change the request.
  std::function<void()> before_logging = nullptr;
  // Called on the node's loop: after the change is durable and applied, or with
  // the error that kept it from being so. Must not block.
  std::function<void(StatusOr<ApplyResult>)> reply;
};

// What a proposal counts toward limits::kMaxPendingProposalBytes. A very large
// one counts less than its size, so that it fits and leaves space for others.
inline uint64_t PendingBytes(const Proposal& proposal) {
  return std::min(proposal.bytes, limits::kMaxPendingProposalBytes / 4);
}

// Returns the local proposal that created `entry`, or null if none is attached.
inline Proposal* ProposalOf(const raft::CommittedEntry& entry) {
  return static_cast<Proposal*>(entry.proposal);
}

struct ReplicatorStatus {
  Term term;
  MemberId leader;
  LogIndex last_index;  // in the log
  LogIndex committed;
  uint64_t pending = 0;  // accepted proposals without a reply
  Term last_term = {};   // of the last entry; set only while there is no leader
  Status trouble = {};   // why there is no leader, if that is known
};

// The properties of a replicator that the rest of the node may depend on.
struct Capabilities {
  // Others append to the same log. Entries may then be committed long before
  // they are applied here, and the others continue if this member halts.
  bool shares_log = false;
  // The leader can change. Otherwise this member always leads.
  bool elects_leader = false;
  // Accepts proposals with a `conf_change`.
  bool changes_members = false;
};

// Tracks the remaining time of leases, for a replicator that does so itself.
// Node's methods say what each does; all of them work on every member. Any
// thread.
class LeaseKeeper {
 public:
  virtual ~LeaseKeeper() = default;
  virtual LeaseId NewLeaseId() = 0;
  virtual void RenewLease(LeaseId id,
                          std::function<void(StatusOr<int64_t>)> reply) = 0;
  virtual StatusOr<Duration> LeaseTimeLeft(LeaseId id) const = 0;
  virtual std::vector<LeaseId> Leases() const = 0;
  // How many leases this member has renewed, and how many it has expired.
  virtual uint64_t renewed() const { return 0; }
  virtual uint64_t expired() const { return 0; }
};

// Orders proposals, makes them durable, and has a state machine apply them. The
// node knows its replicator only through this interface, and only
// node/replicators.cc names the implementations.
class Replicator {
 public:
  virtual ~Replicator() = default;

  virtual Capabilities capabilities() const = 0;  // constant; any thread

  // Any thread. If too many proposals wait, `reply` gets ResourceExhausted
  // "etcdserver: too many requests", on the caller's thread.
  virtual void Propose(std::unique_ptr<Proposal> proposal) = 0;

  // Calls `done` once reads of the store see every change that was acknowledged
  // to any client before this call. Any thread; may call back before it
  // returns.
  virtual void ReadIndex(std::function<void(const Status&)> done) = 0;

  // Records that a raft snapshot file covers the log up to `snapshot.index`,
  // and releases segments before `release`; then calls `done`. Bound to the
  // node's loop.
  virtual void SnapshotTaken(const WalSnapshot& snapshot, LogIndex release,
                             std::function<void(const Status&)> done) = 0;

  // Makes every acknowledged change durable (durability.h). Any thread but the
  // node's loop, which it waits for.
  virtual Status SyncLog() = 0;

  // Any thread.
  virtual ReplicatorStatus GetStatus() const = 0;

  // Refuses new proposals, finishes those taken. Blocks.
  virtual void Stop() = 0;

  // --- The defaults suit a replicator that has no other members. ---

  // Null: the leader's Lessor tracks the leases. Any thread.
  virtual LeaseKeeper* lease_keeper() { return nullptr; }
  // The members that run now, for a replicator whose log records no membership.
  // They have no peer URLs. Any thread.
  virtual std::vector<snapshot::MemberRecord> LiveMembers() const { return {}; }
  // Why the members, the leader and the version can never be changed on
  // request, or OK. Any thread.
  virtual Status CheckReconfigurable() const { return Status::Ok(); }
  // How many starts of LiveMembers it has seen, including its own. Any thread.
  virtual uint64_t CountStarts() const { return 0; }
  // Reads the log's own clock, in nanoseconds since 1970; 0 if it has none. On
  // the loop, one call at a time. After Stop, `done` may never be called.
  virtual void ReadClock(
      const std::function<void(const StatusOr<int64_t>&)>& done) {
    done(0);
  }
  // Asks the leader to transfer its leadership to `to`. Any thread.
  virtual void MoveLeader(MemberId /*to*/,
                          std::function<void(const Status&)> done) {
    std::exchange(done, nullptr)(
        UnimplementedError("there is no other member that could lead"));
  }

  // The remaining methods are bound to the node's loop.

  // Gives `entry` its index and term, and commits it before returning. The
  // caller must apply it next. Empty, without any effect, if this replicator
  // cannot commit by itself. For `sync` see WriteTerms.
  virtual std::optional<Status> CommitNow(raft::Entry* /*entry*/,
                                          std::optional<bool> /*sync*/) {
    return std::nullopt;
  }
  // Makes the entries of CommitNow durable. Any error is permanent.
  virtual Status SyncNow() { return Status::Ok(); }
  // Until ReleaseWrites, the proposals that may change keys wait. False,
  // without any effect, if some have waited and must go first, or if others
  // write too.
  virtual bool HoldWrites() { return false; }
  virtual void ReleaseWrites() {}

  // For an entry that was delivered without its proposal: whether a proposal of
  // this member waits for the request with this id, and the result of applying
  // it at the time `now`.
  virtual bool Awaits(uint64_t /*id*/) { return false; }
  virtual void Reply(uint64_t /*id*/, StatusOr<ApplyResult>&& /*result*/,
                     Time /*now*/) {}
  // How much of the log `member` is known to have. Empty if this member does
  // not lead or `member` is not a peer.
  virtual std::optional<LogIndex> MatchOf(MemberId /*member*/) const {
    return std::nullopt;
  }
  virtual LogIndex last_index() const { return GetStatus().last_index; }
  // Empty unless the entry is kept for other members.
  virtual std::optional<Term> TermAt(LogIndex /*index*/) const {
    return std::nullopt;
  }
  // Internal if the replicator counts other votes than those of `applied`.
  virtual Status CheckMembers(const raft::ConfState& /*applied*/) const {
    return Status::Ok();
  }
};

}  // namespace strata::node
