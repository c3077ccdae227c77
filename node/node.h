#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "engine/watch/watch_hub.h"
#include "node/auth/auth.h"
#include "node/cluster/lineage/history.h"
#include "node/cluster/members/leader_client.h"
#include "node/cluster/members/peer_report.h"
#include "node/common/options.h"
#include "node/replication/replicator.h"
#include "node/state/apply_result.h"
#include "node/state/cluster.h"
#include "node/state/plain_write.h"
#include "node/stats/node_stats.h"
#include "node/stats/slow_log.h"
#include "node/storage_settings.h"
#include "snapshot/snap_file.h"
#include "strata/level.h"

namespace strata::node {

class CallerLedger;  // node/limits/callers/ledger.h
class Erasure;       // node/erasure.h
class Expirer;       // node/expirer.h
class Keeper;        // node/keeper.h
class RequestTimes;  // node/stats/request_times.h
class Tenants;       // node/limits/tenants/tenants.h

// Another member, as its leader knows it.
struct FollowerState {
  MemberId id;
  LogIndex match;            // the member has the log up to this index
  std::string version = {};  // the member's release; empty: not known yet
};

// One member: combines the engine, log, snapshots and replication. It is the
// API for all layers above (rpc/ and strata.h): write through Propose, read
// through ReadIndex and store().
//
// Open finds or creates `data_dir`/member/{wal,snap/db} in etcd's layout, locks
// it, replays the log, and is ready to serve when it returns. A directory that
// this version cannot use is left unchanged, and the error says why.
class Node {
 public:
  static StatusOr<std::unique_ptr<Node>> Open(const NodeOptions& options,
                                              const NodeDeps& world);
  virtual ~Node() = default;

  // Any thread. Sets the request's header id. `request` is borrowed, and must
  // not change, until `reply` has returned; `reply` is called exactly once, on
  // the node's loop or, for a request rejected immediately, on the caller's
  // thread. Validate first: node/state/validate.h.
  void Propose(etcdserverpb::InternalRaftRequest* request,
               std::function<void(StatusOr<ApplyResult>)> reply) {
    ProposeWith(request, {}, std::move(reply));
  }
  virtual void ProposeWith(
      etcdserverpb::InternalRaftRequest* request, const WriteTerms& terms,
      std::function<void(StatusOr<ApplyResult>)> reply) = 0;
  // Like Propose, but a transaction or delete that returns ranges of keys
  // replies with a DeferredResult, which the caller completes off the loop.
  virtual void ProposeDeferred(
      etcdserverpb::InternalRaftRequest* request,
      std::function<void(StatusOr<ApplyResult>)> reply) = 0;
  // False if WriteNow would decline every write. Any thread.
  virtual bool TakesPlainWrites() const = 0;
  // Logs and applies `write` before it returns, as Propose would, but counts it
  // in no histogram. Empty, without any effect, if the write needs other
  // members, might be refused, or has to wait: the caller then proposes it.
  //
  // With SyncTime::kLater it is withheld (Store::Withhold), and so must all
  // that follow be, until SyncWithheld. The loop must run nothing else until
  // then. Both are bound to the node's loop. REQUIRES: Stop has not been called
  virtual std::optional<StatusOr<PlainWrite::Result>> WriteNow(
      const PlainWrite& write, SyncTime sync) = 0;
  virtual Status SyncWithheld() = 0;
  // As in Replicator. Bound to the node's loop.
  virtual bool HoldWrites() = 0;
  virtual void ReleaseWrites() = 0;
  // False if Load would decline every piece. Any thread.
  virtual bool TakesLoads() const = 0;
  // Writes a piece of a sorted load to the store's files, past the log, and
  // returns its last revision. Empty, without any effect, if its batches must
  // be written as usual. `on_loop` runs its argument on the node's loop, while
  // no write is withheld, and waits for that. Blocks; not on the node's loops.
  // REQUIRES: each batch is a valid request; Stop has not been called
  using OnLoop = std::function<void(const std::function<void()>&)>;
  virtual std::optional<StatusOr<Revision>> Load(const engine::SortedPuts& puts,
                                                 std::string_view by,
                                                 const OnLoop& on_loop) = 0;
  // AnswerProbe of node/state/count_guard.h, for this member.
  virtual StatusOr<TxnResult> Probe(const etcdserverpb::TxnRequest& probe,
                                    uint64_t max_ops) const = 0;

  // Calls `done` once store() shows every change acknowledged before this call.
  // May call back before it returns (one member always does). Like Propose, it
  // waits until a new member has published its name: members/publisher.h. Any
  // thread.
  virtual void ReadIndex(std::function<void(const Status&)> done) = 0;

  // For a `physical` compaction: calls `done` once the space is freed.
  // `revision` must have been compacted, perhaps before Open. Any thread.
  virtual void AwaitCompaction(Revision revision,
                               std::function<void(const Status&)> done) = 0;
  // The same for a caller that can stop waiting: after a failure, `done` is
  // never called.
  void WaitCompacted(Revision revision, std::function<void()> done) {
    AwaitCompaction(revision, [done = std::move(done)](const Status& status) {
      if (status.ok()) done();
    });
  }
  // Fails those waits, which have no deadline, because the member is about to
  // stop. Any thread.
  virtual void AbandonWaits() = 0;

  // Returns an erasure of what has been compacted, which its owner drives. Any
  // thread.
  virtual std::unique_ptr<Erasure> NewErasure() = 0;
  // Call this while a reader blocks Store::Shrink. If that reader is the
  // archiver, with a snapshot of the store that it cannot upload yet, the
  // archiver releases the snapshot. Any thread.
  virtual void ReportBlockedShrink() = 0;

  // --- leases; any thread ---

  // Generates an ID for a lease whose client did not choose one.
  virtual LeaseId NewLeaseId() = 0;
  // Resets the lease's TTL and replies with it in seconds. NotFound if the
  // lease has expired; its keys are then already deleted. While there is no
  // leader or it does not respond, retries for as long as a request may take.
  virtual void RenewLease(LeaseId id,
                          std::function<void(StatusOr<int64_t>)> reply) = 0;
  // The lease's remaining time; NotFound if it has ended, even if its keys
  // still exist. FailedPrecondition "not leader" unless this member leads.
  virtual StatusOr<Duration> LeaseTimeLeft(LeaseId id) const = 0;
  // Makes the lease expire after `left` at the latest. For a single member.
  virtual void ShortenLease(LeaseId id, Duration left) = 0;
  // Asks the leader to describe the lease, retrying as RenewLease does.
  virtual void DescribeLease(
      LeaseId id, bool with_keys,
      std::function<void(StatusOr<LeaseDescription>)> reply) = 0;
  // Returns all leases; on the leader they are sorted by expiry.
  virtual std::vector<LeaseId> Leases() const = 0;

  // --- membership; any thread ---
  // Errors match etcd's. Unimplemented without a transport.

  using MembersReply = std::function<void(StatusOr<snapshot::Membership>)>;
  // Adds a member at these URLs. As in etcd, its id is derived from the URLs
  // and the time. If all members run strata, a voter has no vote until it has
  // caught up: see new_voter.h.
  virtual void AddMember(
      const std::vector<std::string>& peer_urls, bool is_learner,
      std::function<void(StatusOr<snapshot::MemberRecord>)> reply) = 0;
  // Adds `learner` under its own id, which no member may have had before.
  virtual void AddLearner(const snapshot::MemberRecord& learner,
                          MembersReply reply) = 0;
  virtual void RemoveMember(MemberId id, MembersReply reply) = 0;
  virtual void UpdateMember(MemberId id,
                            const std::vector<std::string>& peer_urls,
                            MembersReply reply) = 0;
  // Makes a learner a voter if it has nearly all of the log. The request goes
  // to the leader, because only the leader knows the learner's progress.
  virtual void Promote(const Promotion& promotion, MembersReply reply) = 0;
  void PromoteMember(MemberId id, MembersReply reply) {
    Promote({.id = id}, std::move(reply));
  }
  // Describes the other members; empty unless this member leads. `done` is
  // called on the node's loop.
  virtual void DescribeFollowers(
      std::function<void(const std::vector<FollowerState>&)> done) = 0;
  // Transfers leadership from this member, the leader, to `to`.
  virtual void MoveLeader(MemberId to,
                          std::function<void(const Status&)> done) = 0;

  // --- downgrade; any thread ---
  // A target is "3.4" or "3.4.0". Errors match etcd's.

  virtual void ValidateDowngrade(const std::string& target,
                                 std::function<void(const Status&)> done) = 0;
  // The cluster's version becomes the target's; members can then be started at
  // that level, one by one.
  virtual void EnableDowngrade(const std::string& target,
                               std::function<void(const Status&)> done) = 0;
  virtual void CancelDowngrade(std::function<void(const Status&)> done) = 0;
  virtual Downgrade downgrade() const = 0;

  virtual std::vector<AlarmRecord> alarms() const = 0;  // any thread

  // The damage that this member has found in its database, or OK. Any thread.
  virtual Status CheckDamage() const = 0;

  // The error that puts get because of a full disk, here or on so many members
  // that the others are not a quorum; OK if there is none. Any thread.
  virtual Status CheckDiskSpace() const = 0;

  virtual Auth* auth() = 0;            // users and roles
  virtual engine::Store* store() = 0;  // reads only
  virtual StorageSettings storage_settings() = 0;
  // A read of the current revision must wait for it, after ReadIndex.
  virtual Expirer* expirer() = 0;
  virtual Keeper* keeper() = 0;  // rules and purges
  // The member's time, as Loop::WallNow. None while it has to be compared with
  // the other members' clocks. Any thread.
  virtual std::optional<int64_t> CheckedWallNow() const = 0;
  // The same, to find the history that is older than `age`; see ClockSteps.
  virtual std::optional<int64_t> AgingNow(Duration age) const = 0;
  // Notified of every applied change. Its streams must end before the node.
  virtual engine::WatchHub* watch_hub() = 0;
  virtual MemberId member_id() const = 0;
  // False for a learner that is promoted automatically.
  virtual bool is_learner() const = 0;
  virtual ClusterId cluster_id() const = 0;
  // Empty for a node without a transport or an observer. Any thread.
  virtual History history() const = 0;
  virtual PeerReport peer_report() const = 0;  // any thread
  virtual Level level() const = 0;
  virtual ReplicatorStatus replication() const = 0;     // term, leader, indexes
  virtual snapshot::Membership membership() const = 0;  // a copy
  // The last applied entry, and raft's configuration at that entry. Bound to
  // the node's loop.
  virtual raft::SnapshotMetadata Applied() const = 0;
  // For tests: returns Internal, with both configurations, if raft's differs
  // from the one that the applied entries give. Bound to the node's loop.
  virtual Status CheckMembers() const = 0;
  virtual NodeStats stats() const = 0;  // any thread
  // Callers report slow reads here; the node reports other slow requests.
  virtual SlowLog* slow_log() = 0;
  virtual RequestTimes* request_times() = 0;
  virtual CallerLedger* callers() = 0;  // the usage and limits of clients
  virtual Tenants* tenants() = 0;       // all limits, and the usage of prefixes

  // Must be called before a node whose loops run is destroyed. Finishes what
  // was proposed, writes the memtable to the backend, closes files.
  // Blocks; not on a loop of the node.
  virtual Status Stop() = 0;
};

}  // namespace strata::node
