#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>

#include "base/lifetime.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/store.h"
#include "node/common/options.h"
#include "node/replication/entry_source.h"
#include "node/replication/replicator.h"
#include "node/replication/standby/standby_dir.h"
#include "node/replication/standby/standby_requests.h"
#include "node/state/cluster.h"
#include "raft/shell/machine.h"

namespace strata::node {

// Applies the entries of NodeDeps::source, answers queries from its own state,
// and refuses every other proposal. It holds one batch at a time, and applies
// it only as fast as the store flushes. Where entries are missing or damaged,
// it installs a later database if the source has one. After any error it
// retries, while reads continue.
//
// There is no log: after a crash it reads on from the store's applied index.
// Every read compares revisions, so a restart does not hide a divergence.
class StandbyReplicator final : public Replicator {
 public:
  // The pointees outlive the replicator.
  struct Deps {
    const NodeOptions* options = nullptr;
    const NodeDeps* world = nullptr;
    MemberId self = {};
    Term term = {};  // of the store's last entry
    const engine::Store* store = nullptr;
    const Cluster* cluster = nullptr;
    raft::Machine* machine = nullptr;
    // Answers a request for which IsQuery holds. Called on the node's loop.
    std::function<StatusOr<ApplyResult>(
        const etcdserverpb::InternalRaftRequest&)>
        query = nullptr;
  };

  explicit StandbyReplicator(Deps deps);
  void Start();

  // Replicator.
  Capabilities capabilities() const override { return {.shares_log = true}; }
  void Propose(std::unique_ptr<Proposal> proposal) override;
  // No change was acknowledged by this member, so there is none to wait for.
  void ReadIndex(std::function<void(const Status&)> done) override {
    done(Status::Ok());
  }
  void SnapshotTaken(const WalSnapshot& /*snapshot*/, LogIndex /*release*/,
                     std::function<void(const Status&)> done) override {
    done(Status::Ok());
  }
  Status SyncLog() override { return Status::Ok(); }
  ReplicatorStatus GetStatus() const override;
  void Stop() override;
  LeaseKeeper* lease_keeper() override { return &leases_; }

 private:
  using Step = void (StandbyReplicator::*)();

  // The steps of following, on the node's loop. Each schedules the next.
  void Read();
  void OnRead(StatusOr<EntrySource::Batch> batch);
  void ApplySome();
  void Fetch(const Status& cause);
  void Install(const DatabaseSummary& database, const Status& cause);
  void Retry(const Status& error, Duration pause);

  void Schedule(Step step, Duration delay);
  // Runs `work` on the source's thread, then `done` on the node's loop.
  template <typename Work, typename Done>
  void CallSource(Work work, Done done);
  // Sets diverged_ unless the store is at `expected`, or that is 0.
  bool CheckRevision(Revision expected);
  void FinishBatch();
  void ReportSuccess();

  const Deps deps_;
  Loop* const loop_;
  EntrySource* const source_;
  StandbyLeases leases_;
  std::atomic<uint64_t> term_;
  std::atomic<size_t> queries_ = 0;  // posted, and not yet answered

  Mutex mutex_;
  bool closed_ GUARDED_BY(mutex_) = false;

  // Bound to the node's loop.
  Lifetime lifetime_;  // ended by Stop; guards timers and posted results
  Time read_began_ = {};
  EntrySource::Batch batch_;
  size_t batch_applied_ = 0;
  Status diverged_;  // not OK: only another database can repair the store
  StandbyProgress progress_;
  std::future<void> installed_;
};

}  // namespace strata::node
