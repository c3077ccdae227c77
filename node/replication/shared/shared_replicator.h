#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <vector>

#include "base/lifetime.h"
#include "base/status.h"
#include "node/replication/replicator.h"
#include "node/replication/shared/appender.h"
#include "node/replication/shared/entry_ids.h"
#include "node/replication/shared/log_follower.h"
#include "node/replication/shared/log_trimmer.h"
#include "node/replication/shared/read_barrier.h"
#include "node/replication/shared/roster.h"
#include "node/replication/shared/shared_context.h"
#include "node/replication/shared/shared_leases.h"

namespace strata::node {

// One of any number of instances that share a log (strata/replication.h). An
// entry is decided when the plug-in delivers it. Nothing is written locally
// before the reply: after a crash the store is at some entry, and the log has
// the rest.
//
// A write passes through these states:
//
//   queued     until the Append in progress returns; the queue is the next one
//   sent       it has the next sequence of this start's random writer id
//   delivered  by Read, in log order, to every instance and to its own alike
//   applied    or skipped; its own instance then replies
//
// Invariants:
//
// 1. The store is a function of a prefix of the log. Whether an entry takes
//    effect follows from the entries before it (LogState), never from a clock
//    or from which instance leads. So two leaders at once are harmless: an
//    expiry names the index that it has seen, and a later renewal voids it.
// 2. An entry takes effect at most once. An Append that failed may still
//    commit, so it is never repeated, and an entry that arrives after a later
//    one of its writer is skipped.
// 3. A linearizable read waits for a LastIndex that was called after it began.
// 4. An instance serves only a copy of the present log. It compares its last
//    entry with the log's after every error, and refuses requests if a restore
//    or a failover has replaced an entry that changed data (LogFollower).
//
// All state is bound to the node's loop. Each kind of blocking call has its own
// thread, so a plug-in that hangs delays no request beyond its deadline.
//
// Once started, it must be stopped before it is destroyed.
class SharedReplicator final : public Replicator {
 public:
  // Reads the position in the log from deps.store.
  static StatusOr<std::unique_ptr<SharedReplicator>> New(SharedDeps deps);
  SharedReplicator(SharedDeps deps, LogState state);

  void Start();
  // Waits until the store has caught up with the log, for as long as it makes
  // progress, up to a limit. An unreachable log is not an error; one that the
  // store cannot follow is. Not on the loop.
  // Returns whether it has caught up.
  StatusOr<bool> CatchUp();

  // Replicator.
  Capabilities capabilities() const override {
    return {.shares_log = true, .elects_leader = true};
  }
  void Propose(std::unique_ptr<Proposal> proposal) override;
  void ReadIndex(std::function<void(const Status&)> done) override;
  // There is no local log to release or to sync.
  void SnapshotTaken(const WalSnapshot& /*snapshot*/, LogIndex /*release*/,
                     std::function<void(const Status&)> done) override {
    done(Status::Ok());
  }
  Status SyncLog() override { return Status::Ok(); }
  ReplicatorStatus GetStatus() const override;
  // Stores a snapshot that is due, unless this is a server. Then gives up the
  // requests in flight, and stops the plug-in.
  void Stop() override;
  LeaseKeeper* lease_keeper() override { return &leases_; }
  std::vector<snapshot::MemberRecord> LiveMembers() const override;
  uint64_t CountStarts() const override {
    return roster_ ? roster_->starts() : 0;
  }
  Status CheckReconfigurable() const override;
  void ReadClock(
      const std::function<void(const StatusOr<int64_t>&)>& done) override;

 private:
  struct Draining {
    std::promise<void>* done = nullptr;
    bool polled = false;
    bool decided = false;  // whether to store a snapshot
    uint64_t progress = 0;
    Time progressed_at = {};
  };

  // A read barrier that advances SharedContext::caught_up_to. Any thread.
  void Confirm(std::function<void(const Status&)> done);
  void ConfirmIfBusy();
  void Drain(Draining state);
  void Tick();
  void PollLeader();

  SharedContext context_;
  SharedEntryIds ids_{&context_, &follower_};
  Appender appender_;
  ReadBarrier barrier_;
  SharedLeases leases_;
  LogFollower follower_;
  LogTrimmer trimmer_;
  std::optional<Roster> roster_;  // with NodeOptions::announce
  CallThread leader_thread_;
  CallThread clock_thread_{&context_, "strata-clock"};
  bool lacks_clock_ = false;
  Time next_leader_poll_ = {};
  Time confirmed_at_ = {};
  bool draining_ = false;
  Lifetime lifetime_;  // ended by Stop; guards the timer
};

}  // namespace strata::node
