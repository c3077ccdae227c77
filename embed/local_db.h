#ifndef STRATA_EMBED_LOCAL_DB_H_
#define STRATA_EMBED_LOCAL_DB_H_

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/loop/combining_loop.h"
#include "base/loop/lazy_loop.h"
#include "base/mutex.h"
#include "embed/auto_compaction.h"
#include "embed/call_gate.h"
#include "embed/callbacks.h"
#include "embed/own_result.h"
#include "embed/reused_request.h"
#include "embed/views.h"
#include "embed/watch_reader.h"
#include "embed/write_gate.h"
#include "proto/raft_internal.pb.h"
#include "server/errors.h"
#include "server/node/node.h"
#include "strata/db.h"

namespace strata::embed {

// The Db that Db::Open returns: a single-node store inside the program.
// local_db.cc opens and closes it; reads.cc, writes.cc and leases.cc have the
// other calls.
class LocalDb : public Db {
 public:
  explicit LocalDb(DbOptions options) : options_(std::move(options)) {}
  ~LocalDb() override { Stop().IgnoreError(); }

  Status Start(const std::string& directory);

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest& request) override;
  StatusOr<RangeResult> Range(const RangeRequest& request) const override;
  StatusOr<ReadView> NewView(Revision revision) const override;
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override;
  StatusOr<WriteResult> Write(const WriteBatch& batch,
                              const WriteOptions& options) override;
  StatusOr<TxnResult> Txn(const TxnRequest& request) override;
  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override;
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override;
  Status RevokeLease(LeaseId id) override;
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override;
  std::vector<LeaseId> Leases() const override;
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override;
  StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options) override;
  ChangeIterator Changes(const ChangesOptions& options) override;
  StatusOr<DbStats> GetStats() const override;
  StatusOr<Revision> CurrentRevision() const override;
  Status Compact(Revision revision) override;
  Status Snapshot(const std::string& path) override;
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override;
  Revision revision() const override;
  Status Close() override;
  bool closed() const override { return calls_->closed(); }

 private:
  using Call = CallGate::Call;

  // These three REQUIRE a Call. Write checks the quota and proposes.
  StatusOr<server::ApplyResult> Write(
      etcdserverpb::InternalRaftRequest* request,
      std::optional<bool> sync = std::nullopt);
  Status CheckQuota(const etcdserverpb::InternalRaftRequest& request);
  // Proposes and waits; the caller's thread does the work if no other does.
  StatusOr<server::ApplyResult> Propose(
      etcdserverpb::InternalRaftRequest* request,
      std::optional<bool> sync = std::nullopt);

  // Writes, and returns the result of such a request. REQUIRES: a Call
  template <typename Result>
  StatusOr<Result> WriteFor(etcdserverpb::InternalRaftRequest* request);
  // Overwrites `proposal` with `txn`, and checks it.
  Status Encode(const TxnRequest& txn,
                etcdserverpb::InternalRaftRequest* proposal) const;

  void StartAutoCompaction(Env* env, const server::NodeOptions& node);
  void OnFatal(const Status& status);
  // Whether the caller is a callback, the logger or the Env, called by us.
  bool InCallback() const {
    return CallbackScope::Inside(this) || loop_.InLoop() || flusher_->InLoop();
  }
  Status Stop();

  const DbOptions options_;
  std::unique_ptr<Env> memory_env_;  // the files of an in-memory store
  // node_ is used only inside a Call or under node_mutex_. Shared with Shrink,
  // which may still be returning when the Db is destroyed.
  const std::shared_ptr<CallGate> calls_ = std::make_shared<CallGate>();
  WriteGate gate_{options_.max_tail_bytes};  // outlives who calls it: the loops
  ReusedRequest::Slot put_request_;
  ReusedRequest::Slot txn_request_;
  WatchReaders readers_;
  const std::shared_ptr<ViewPins> pins_ = std::make_shared<ViewPins>();
  std::atomic<bool> failed_ = false;  // on_fatal has been called
  // The newest compaction that may still be freeing space; 0: none.
  std::atomic<int64_t> compacting_ = 0;

  Mutex snapshot_mutex_;  // two snapshots to one path would share a temporary
  Mutex close_mutex_;     // held while the store is closing
  Status close_status_ GUARDED_BY(close_mutex_);
  mutable Mutex node_mutex_;
  Revision last_revision_ GUARDED_BY(node_mutex_);  // once node_ is null

  CombiningLoop loop_{NewLazyLoop("strata")};
  std::unique_ptr<Loop> flusher_ = NewLazyLoop("strata-flush");
  std::unique_ptr<Loop> background_ = NewLazyLoop("strata-log");
  std::unique_ptr<Loop> compactor_ = options_.backend == BackendKind::kLevelDb
                                         ? NewLazyLoop("strata-compact")
                                         : nullptr;
  std::unique_ptr<Loop> watch_feeder_ = NewLazyLoop("strata-watch");
  std::unique_ptr<server::Node>
      node_;  // the first to end: it runs on the loops
  std::unique_ptr<AutoCompaction> auto_compaction_;  // null if off or closed
};

}  // namespace strata::embed

#endif  // STRATA_EMBED_LOCAL_DB_H_
