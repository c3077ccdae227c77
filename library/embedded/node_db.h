#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/host/reply.h"
#include "base/loop/combining_loop.h"
#include "base/mutex.h"
#include "library/db/author.h"
#include "library/db/txn/local_store.h"
#include "library/db/txn/outside_writes.h"
#include "library/embedded/auto_compaction.h"
#include "library/embedded/callbacks.h"
#include "library/embedded/committer.h"
#include "library/embedded/own_result.h"
#include "library/embedded/pending_calls.h"
#include "library/embedded/reused_request.h"
#include "library/embedded/store_db.h"
#include "library/embedded/store_quota.h"
#include "library/embedded/watch_reader.h"
#include "library/embedded/write_gate.h"
#include "node/common/errors.h"
#include "node/node.h"
#include "node/proto/raft_internal.pb.h"
#include "node/quota_room.h"
#include "strata/db.h"

namespace strata::archive {
class Service;  // extras/archive/writer/service.h
}

namespace strata::embed {

// kQuickly leaves compaction and uploads to a process that waits for the store.
enum class Closing { kThoroughly, kQuickly };

// Db's calls on a node that a subclass or a server owns: a single node, a raft
// member, or a node on a replication plug-in. It must outlive the node's
// flushes. node_db.cc attaches and detaches it; StoreDb, writes.cc,
// transactions.cc and leases.cc have most calls.
class NodeDb : public StoreDb<NodeDb>, public api::LocalStore {
 public:
  // All are used until Detach and Release have returned.
  struct Deps {
    node::Node* node = nullptr;
    CombiningLoop* loop = nullptr;
    Loop* flusher = nullptr;
    Loop* watch_feeder = nullptr;
    Env* env = nullptr;
    std::string member_dir = {};
    // Other instances write too, so the node may be behind, and its replies may
    // take as long as the network does.
    bool replicated = false;
    archive::Service* archive = nullptr;  // null: none
  };

  explicit NodeDb(DbOptions options) : options_(std::move(options)) {}

  // Call once, before any call of Db.
  void Attach(const Deps& deps);
  // For NodeDeps::after_flush. Any thread.
  void OnFlush(const Status& status) { gate_.OnFlushDone(status); }
  // Writes, and calls that wait for other instances, return `error` from now
  // on. Any thread.
  void Fail(const Status& error);
  // Returns whether a call is in progress. May outlive the Db.
  std::function<bool()> CallProbe() const {
    return [calls = shared_calls()] { return calls->has_calls(); };
  }

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest& request) override;
  StatusOr<ReadView> NewLocalView() const override;
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override;
  StatusOr<WriteResult> Write(const WriteBatch& batch,
                              const WriteOptions& options) override;
  StatusOr<TxnResult> Txn(const TxnRequest& request) override;
  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override;
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override;
  Status RevokeLease(LeaseId id) override;
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override;
  StatusOr<std::vector<LeaseId>> ListLeases() const override;
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override;
  StatusOr<DbStats> GetStats() const override;
  Status Compact(Revision revision) override;
  Status Snapshot(const std::string& path) override;
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override;
  StatusOr<EraseResult> EraseCompacted(const EraseWatch& progress) override;
  Status Keep(const KeepRule& rule) override;
  Status RemoveKeepRule(std::string_view prefix) override;
  StatusOr<EraseResult> Purge(const PurgeRequest& request,
                              const EraseWatch& progress) override;
  // Purge without the erasure.
  StatusOr<EraseResult> Forget(const PurgeRequest& request);
  Revision revision() const override;
  StatusOr<ArchiveStatus> GetArchiveStatus() const override;
  Status WaitArchived(Revision revision, Duration timeout) override;

  // api::LocalStore. REQUIRES: not replicated
  StatusOr<std::optional<Record>> ReadAt(std::string_view key,
                                         Revision* at) override;
  StatusOr<std::optional<WriteResult>> TryCommit(const Commit& commit) override;
  StatusOr<std::optional<int64_t>> TryAdd(const Addition& addition) override;
  StatusOr<bool> TryLoad(const Piece& piece) override;
  Status AwaitDurable(Revision revision) override;
  StatusOr<Revision> BeginExclusive(uint64_t attempt) override;
  Status EndExclusive(uint64_t attempt) override;

  struct GroupedWrite {
    etcdserverpb::InternalRaftRequest* request = nullptr;  // validated
    bool sync = true;
    bool etcd_quota = false;  // its process has set a quota of 0
    Status status = {};       // the outcome
  };
  // Makes independent writes with one sync. Their results go to the node's
  // ApplyHook. REQUIRES: not replicated, and not called from a callback
  void WriteGroup(std::span<GroupedWrite> writes);

  struct GroupedCommit {
    uint64_t call = 0;  // see PlainWrite::set_call
    std::string_view by = {};
    bool sync = true;
    bool etcd_quota = false;
    bool may_propose = false;  // by itself, if Node::WriteNow declines it
    bool wants_preview = false;
    Commit commit = {};
    std::optional<node::PlainWrite> write = std::nullopt;  // of commit.ops
    Addition addition = {};                                // if it has none
    // As of TryCommit; unset if it was declined. Only the hook gets a sum.
    std::optional<StatusOr<std::optional<WriteResult>>> outcome = std::nullopt;
  };
  using Commits = std::span<GroupedCommit>;
  // The same for commits and additions, each of which sees the earlier ones.
  // Before the sync, `more` is called in the writers' turn until it returns no
  // further ones. Those must be small. REQUIRES: with `more`, one needs a sync
  void CommitGroup(Commits group, const std::function<Commits()>& more);
  // These two are for the writers' turn. They see the writes that are withheld.
  StatusOr<engine::KeyCopy> ReadWritten(std::string_view key) const;
  Revision written_revision() const;

 protected:
  // Refuses new calls and waits for the others. Call once, before the node is
  // stopped.
  void Detach(Closing closing = Closing::kThoroughly);
  // Call once, after Detach and before the node is destroyed.
  void Release();

  const DbOptions& options() const { return options_; }

  // The rest REQUIRES a Call.
  node::Node* node() const { return node_; }
  // Returns the reply to `start`, a call of the node; see PendingCalls::Await.
  template <typename Result, typename Start>
  Result Await(const char* name, const Start& start,
               Duration timeout = Duration::max()) const {
    if (loop_->InLoop()) return WouldDeadlock(name);
    if (options_.replication == nullptr) {
      return pending_.Await<Result>(start, timeout);
    }
    // That loop waits for neither the log nor a sync, so the caller runs it,
    // which saves a thread switch.
    return pending_.Await<Result>(
        [&](const auto& reply) { loop_->RunAfter([&] { start(reply); }); },
        timeout);
  }
  // Waits until the store has every write that was acknowledged anywhere.
  Status CatchUp(Duration timeout = Duration::max()) const;
  // Catches up, if reads need that. Only for a result that does not depend on
  // whether any key exists now.
  Status BeforeKeylessRead() const {
    if (!replicated_) return Status::Ok();
    return options_.local_reads ? CheckLocalCopy() : CatchUp();
  }
  // The same for a read of `range` at `revision`, which also waits for expiry.
  Status BeforeRead(const KeyRange& range, Revision revision) const;
  Status AwaitExpiry(const std::vector<KeyRange>& ranges, bool local) const;
  // OK if the store may be read without catching up.
  virtual Status CheckLocalCopy() const { return Status::Ok(); }
  // Clears the NOSPACE alarms that no other member would clear.
  Status ClearSpaceAlarms();

 private:
  friend class StoreDb;

  const engine::Store& source() const { return *store_; }
  std::optional<int64_t> CheckedWallNow() const {
    return node_->CheckedWallNow();
  }

  api::LocalStore* local_store() override {
    return replicated_ ? nullptr : this;
  }
  bool Syncs(std::optional<bool> sync = std::nullopt) const {
    return sync.value_or(options_.durability.mode ==
                         DurabilityMode::kEachWrite);
  }
  // Whether this thread runs the function of an exclusive transaction.
  bool CallerHoldsWrites() const {
    const uint64_t holder = committer_->holder();
    return holder != 0 && api::AttemptScope::IsInside(holder);
  }
  // Its own change of keys would wait for it for ever.
  Status RefuseOwnHold() const;

  // Runs a job of the Committer that adds `cost` to the quota and logs about
  // `bytes`. OK, without running it, if the write has to be proposed.
  template <typename Job>
  Status RunJob(const Committer::Terms& terms, uint64_t cost, uint64_t bytes,
                const Job& job);
  // RunJob, if it has to wait for other writers, for room or for the disk.
  Status QueueJob(const Committer::Terms& terms, uint64_t cost, uint64_t bytes,
                  const std::function<Committer::Next(node::SyncTime)>& job);
  // Node::WriteNow as a job.
  std::optional<StatusOr<node::PlainWrite::Result>> WriteNow(
      const node::PlainWrite& write, std::optional<bool> sync = std::nullopt);
  // These two are parts of a job. Nullopt if Node::WriteNow declines.
  std::optional<StatusOr<std::optional<WriteResult>>> CommitNow(
      const Commit& commit, const node::PlainWrite& write, node::SyncTime sync);
  StatusOr<std::optional<int64_t>> AddNow(const Addition& addition,
                                          std::string_view by, uint64_t call,
                                          node::SyncTime sync);
  Status CheckQuotaOf(const GroupedCommit& one);
  void CommitInGroup(GroupedCommit* one, node::SyncTime sync);
  StatusOr<std::optional<WriteResult>> ProposeCommit(
      const Commit& commit, std::string_view by, uint64_t call = 0,
      std::optional<bool> sync = std::nullopt);
  // Checks the quota and proposes.
  StatusOr<node::ApplyResult> Write(etcdserverpb::InternalRaftRequest* request,
                                    const node::WriteTerms& terms = {});
  Status CheckQuota(uint64_t cost, uint64_t request_bytes,
                    bool etcd_quota = false);
  // Compacts as the retention allows, and waits, while `missing` returns bytes.
  Status MakeRoom(const std::function<uint64_t()>& missing);
  // Adds what fills the store to the error of a full disk.
  Status ExplainFullDisk(const Status& error);
  // Notifies the automatic compaction of a write that adds `bytes`.
  void NoteWrite(uint64_t bytes) {
    if (auto_compaction_ != nullptr && auto_compaction_->AddWritten(bytes)) {
      auto_compaction_->CheckGrowth(!replicated_ && !InCallback());
    }
  }
  // The reply is set when that compaction has freed its space.
  std::shared_ptr<Reply<bool>> WhenCompacted(Revision revision);
  // Applies backpressure, proposes and waits.
  StatusOr<node::ApplyResult> Propose(
      etcdserverpb::InternalRaftRequest* request,
      const node::WriteTerms& terms = {});
  StatusOr<node::ApplyResult> ProposeReplicated(
      const etcdserverpb::InternalRaftRequest& request,
      const node::WriteTerms& terms);

  // Writes, and returns the result of such a request.
  template <typename Result>
  StatusOr<Result> WriteFor(etcdserverpb::InternalRaftRequest* request,
                            const node::WriteTerms& terms = {});
  // Runs a Txn of the shape that GuardedWriteOf accepts through TryCommit.
  // Returns nullopt, and has no effect, if the Txn has to be proposed.
  StatusOr<std::optional<TxnResult>> TryGuardedWrite(const TxnRequest& request);
  // Overwrites `proposal` with `txn`, and checks it.
  Status Encode(const TxnRequest& txn,
                etcdserverpb::InternalRaftRequest* proposal) const;

  // Returns the reply to `start`, a call of the node's Keeper.
  template <typename Start>
  Status AskKeeper(const char* name, const Start& start);
  // Lets the last compaction free its space, unless a view may hold it back.
  void AwaitCompaction();

  StatusOr<LeaseStatus> GetReplicatedLease(LeaseId id) const;

  // Whether the caller is a callback, the logger or the Env, called by us.
  bool InCallback() const {
    return CallbackScope::Inside(this) || loop_->InLoop() || flusher_->InLoop();
  }

  const DbOptions options_;
  std::atomic<bool> replicated_ = false;
  // Used only inside a Call; node_ also under node_mutex_.
  node::Node* node_ = nullptr;
  // The node's store, cached here to save each read a virtual call.
  const engine::Store* store_ = nullptr;
  const engine::Keyspace* keyspace_ = nullptr;  // null if it is replicated
  node::Expirer* expirer_ = nullptr;
  CombiningLoop* loop_ = nullptr;
  Loop* flusher_ = nullptr;
  Loop* watch_feeder_ = nullptr;
  archive::Service* archive_ = nullptr;
  std::optional<StoreQuota> quota_;
  mutable std::optional<Committer> committer_;

  WriteGate gate_{options_.max_tail_bytes};
  mutable PendingCalls pending_;
  ReusedRequest::Slot put_request_;
  ReusedRequest::Slot txn_request_;
  WatchReaders readers_;
  // The last compaction that the quota has waited for at all, and to its end.
  std::atomic<int64_t> awaited_compaction_ = 0;
  std::atomic<int64_t> freed_compaction_ = 0;
  std::unique_ptr<AutoCompaction> auto_compaction_;  // null if off or closed

  Mutex snapshot_mutex_;  // two snapshots to one path would share a temporary
  mutable Mutex node_mutex_;
  Revision last_revision_ GUARDED_BY(node_mutex_);  // once node_ is null
};

template <typename Job>
Status NodeDb::RunJob(const Committer::Terms& terms, uint64_t cost,
                      uint64_t bytes, const Job& job) {
  if (replicated_ || !node_->TakesPlainWrites()) return Status::Ok();
  const auto has_room = [&] {
    const uint64_t memtable_bytes = store_->memtable_bytes();
    const uint64_t left =
        node::QuotaRoom(quota_->bytes(), store_).Left(memtable_bytes);
    return cost < left && !quota_->IsWarningDue(left) &&
           gate_.IsClear(memtable_bytes);
  };
  if (committer_->TryAlone(terms, job, has_room)) {
    NoteWrite(cost);
    return Status::Ok();
  }
  return QueueJob(terms, cost, bytes, std::cref(job));
}

// Only reads.cc instantiates the reads of StoreDb. Otherwise the linker might
// choose the copy in a subclass's file, which may be compiled with less
// optimization.
extern template class StoreDb<NodeDb>;

// If `error` says that the directory belongs to a cluster, adds `hint` to it.
Status HintIfClusterDirectory(const Status& error, const std::string& hint);

}  // namespace strata::embed
