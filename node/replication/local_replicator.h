#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "node/replication/replicator.h"
#include "node/stats/node_stats.h"
#include "strata/storage_options.h"
#include "wal/unsynced_log.h"
#include "wal/wal.h"

namespace strata::node {

// The position at which a log continues, as found by replaying it.
struct LogPosition {
  Term term;            // the term this process writes in
  LogIndex last_index;  // durable and applied
};

// One member is its own quorum: an entry is decided when it is durable. The log
// it writes is a valid raft log: a member that starts gives itself a new term
// and votes for itself (node/directory/opening.h).
//
// Must be stopped, or its loop have ended, before it is destroyed.
//
// The cluster of one may become one of several while it runs: HandOver.
//
// All waiting proposals are logged with one write and one fdatasync, applied
// and replied to, on `loop`, while the next batch accumulates. The sync is left
// out if no proposal of the batch needs it (WriteTerms::sync).
class LocalReplicator : public Replicator {
 public:
  // `loop`, `logger`, `state_machine` and `counters` outlive the replicator.
  // Releasing the log keeps `max_wals` segments.
  LocalReplicator(MemberId self, LogPosition position, std::unique_ptr<Wal> wal,
                  uint64_t max_wals, const Durability& durability,
                  raft::Machine* state_machine, Loop* loop, Logger* logger,
                  NodeCounters* counters);

  Capabilities capabilities() const override { return {}; }
  void Propose(std::unique_ptr<Proposal> proposal) override;
  void ReadIndex(std::function<void(const Status&)> done) override;
  void SnapshotTaken(const WalSnapshot& snapshot, LogIndex release,
                     std::function<void(const Status&)> done) override;
  ReplicatorStatus GetStatus() const override;
  void Stop() override;
  Status SyncLog() override;
  std::optional<Status> CommitNow(raft::Entry* entry,
                                  std::optional<bool> sync) override;
  Status SyncNow() override;
  bool HoldWrites() override;
  void ReleaseWrites() override;

  // Lets the log defer its syncs (wal/unsynced_log.h) during a burst: while
  // writes come fast and none asks for a sync. `may_begin` returns whether the
  // store has flushed an entry of this term, and is asked again if not. Call
  // before the first proposal. REQUIRES: DurabilityMode::kNone; no HandOver
  void AllowBursts(std::function<bool()> may_begin);
  // Syncs the log if a burst is in progress. Bound to the loop; may be called
  // after Stop, which does not end a burst.
  Status EndBurst() { return InBurst() ? SyncNow() : Status::Ok(); }

  // Continues the log in a new segment, and commits and applies an entry there
  // that only records the store's `revision`. From a snapshot of that entry,
  // even etcd reads no earlier segment. Bound to the loop; may be called after
  // Stop.
  Status StartSegment(Revision revision);

  // Lets `write`, a Store::IngestPuts, make revisions that the log does not
  // get, and returns the store's revision. That is still `before` if this call
  // or `write` has declined. An error stops the member. Bound to the loop.
  StatusOr<Revision> CommitUnlogged(
      Revision before,
      const std::function<StatusOr<Revision>(LogIndex, Term)>& write);

  // Creates the replicator that takes over the log. Every entry in the log is
  // durable, applied and answered.
  using Successor =
      std::function<Replicator*(std::unique_ptr<Wal> wal, LogPosition at)>;
  // Gives the log to the replicator that `make` creates, which must outlive
  // this one. The successor gets the queued proposals, and all later calls to
  // this replicator. Bound to the loop. Returns an error and changes nothing if
  // the log has failed or this replicator is stopped.
  Status HandOver(const Successor& make);

 private:
  using Queue = std::vector<std::unique_ptr<Proposal>>;

  using Batch = std::span<std::unique_ptr<Proposal>>;

  // Null until HandOver succeeds.
  Replicator* successor() const {
    return successor_.load(std::memory_order_acquire);
  }
  Status RecordSnapshot(const WalSnapshot& snapshot, LogIndex release);
  Status Admit(const Proposal& proposal) const REQUIRES(mutex_);
  void Drain();
  // Returns the proposals that Drain has to commit.
  Queue TakeQueue();
  // False if the proposal's condition has refused it.
  bool Prepare(Batch alone);
  // Logs, syncs, applies and replies; or replies with the error.
  void Commit(Batch batch);
  Status WriteLog(Batch batch);
  bool NeedsSync(std::optional<bool> sync) const {
    return sync.value_or(durability_.mode == DurabilityMode::kEachWrite);
  }
  // The commit index covers only earlier batches. A batch is committed once it
  // is durable, and a restart finds it.
  raft::HardState hard_state() const {
    return {.term = term_, .vote = self_, .commit = last_index_};
  }
  // Writes what was appended for this many requests, and reports a failure.
  Status WriteAppended(size_t requests, bool sync);
  Status WriteOrSync(bool sync);
  Status SyncWal();
  bool InBurst() const {
    return deferrable_ != nullptr && deferrable_->defers_syncs();
  }
  void MaybeBeginBurst(uint64_t log_bytes);
  void WatchBurst();
  void AppendToLog(const Proposal& proposal, LogIndex index);
  void Refuse(Batch batch, const Status& status);

  // Constant after construction.
  const MemberId self_;
  const Term term_;
  raft::Machine* const state_machine_;
  Loop* const loop_;
  Logger* const logger_;
  NodeCounters* const counters_;
  const uint64_t max_wals_;
  const Durability durability_;
  // Set by AllowBursts.
  wal::DeferrableLog* deferrable_ = nullptr;  // wal_
  std::function<bool()> may_begin_burst_;

  // Bound to loop_.
  std::unique_ptr<Wal> wal_;
  LogIndex last_index_;
  Status failed_;
  bool holds_writes_ = false;
  Queue held_;  // in order; they precede queue_
  std::optional<Loop::TimerId> sync_timer_;
  // The log's bytes and the time when its rate was last measured.
  uint64_t measured_bytes_ = 0;
  Time measured_at_ = {};
  std::string encoded_;                                  // one entry, reused
  std::vector<raft::CommittedEntry> committed_entries_;  // one batch, reused

  std::atomic<uint64_t> committed_;  // written on loop_, read by any thread
  // Whether entries may have been written since the last sync. Set on loop_
  // before they are applied; read by any thread.
  std::atomic<bool> unsynced_{false};

  std::atomic<bool> had_burst_{false};  // set on loop_

  // The following two are written with mutex_ held and read by any thread.
  std::atomic<uint64_t> pending_{0};  // proposals taken on and not answered
  std::atomic<Replicator*> successor_{nullptr};  // set once

  Mutex mutex_;
  CondVar idle_;
  Queue queue_ GUARDED_BY(mutex_);
  uint64_t queued_bytes_ GUARDED_BY(mutex_) = 0;
  // Drain is posted or running.
  bool scheduled_ GUARDED_BY(mutex_) = false;
  bool stopped_ GUARDED_BY(mutex_) = false;
};

}  // namespace strata::node
