#include "strata.h"

#include <atomic>
#include <chrono>
#include <future>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/loop/combining_loop.h"
#include "base/mutex.h"
#include "call_gate.h"
#include "db_options.h"
#include "engine/errors.h"
#include "engine/store/lease_table.h"
#include "own_result.h"
#include "rpc/proto/raft_internal.pb.h"
#include "server/errors.h"
#include "server/node/node.h"
#include "server/node/quota_room.h"
#include "server/state/convert.h"
#include "server/state/quota.h"
#include "server/state/validate.h"
#include "snapshot/db_snapshot.h"
#include "txn_shape.h"
#include "watch_reader.h"
#include "write_gate.h"

namespace strata {
namespace {

using etcdserverpb::InternalRaftRequest;

// How long a write that exceeds the quota waits for a compaction in progress.
constexpr Duration kCompactionWait = std::chrono::seconds(5);

// Marks this thread as running a callback of the program for one store. A call
// from there must not wait for the work that is waiting for the callback.
class CallbackScope {
 public:
  explicit CallbackScope(const Db* db) : outer_(std::exchange(current_, db)) {}
  ~CallbackScope() { current_ = outer_; }
  CallbackScope(const CallbackScope&) = delete;
  CallbackScope& operator=(const CallbackScope&) = delete;

  static bool Inside(const Db* db) { return current_ == db; }

 private:
  static inline thread_local const Db* current_ = nullptr;
  const Db* const outer_;
};

Status WouldDeadlock(const std::string& call) {
  return FailedPreconditionError(
      call +
      " cannot be called from a callback of the same store, because it would "
      "wait for that callback; call it from another thread");
}

// A reply that may take arbitrarily long. Its caller waits outside the CallGate
// and gets Stopped if Close destroys the node, and the callback, before it.
template <typename T>
class LateReply {
 public:
  LateReply() = default;
  ~LateReply() { Set(errors::Stopped()); }
  LateReply(const LateReply&) = delete;
  LateReply& operator=(const LateReply&) = delete;

  // Returns the callback that sets `*future`.
  static std::function<void(StatusOr<T>)> To(std::future<StatusOr<T>>* future) {
    auto reply = std::make_shared<LateReply>();
    *future = reply->promise_.get_future();
    return [reply](StatusOr<T> result) { reply->Set(std::move(result)); };
  }

 private:
  void Set(StatusOr<T> result) {
    if (!std::exchange(set_, true)) promise_.set_value(std::move(result));
  }

  std::promise<StatusOr<T>> promise_;
  bool set_ = false;
};

class DbImpl : public Db {
 public:
  explicit DbImpl(DbOptions options) : options_(std::move(options)) {}
  ~DbImpl() override { Stop().IgnoreError(); }

  Status Start(const std::string& directory);

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest& request) override;
  StatusOr<RangeResult> Range(const RangeRequest& request) const override;
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override;
  StatusOr<TxnResult> Txn(const TxnRequest& request) override;
  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override;
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override;
  Status RevokeLease(LeaseId id) override;
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override;
  std::vector<LeaseId> Leases() const override;
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override;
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
  StatusOr<ApplyResult> Write(InternalRaftRequest* request);
  Status CheckQuota(const InternalRaftRequest& request);
  // Proposes and waits; the caller's thread does the work if no other does.
  StatusOr<ApplyResult> Propose(InternalRaftRequest* request);

  // A whole call that writes, and returns the result of such a request.
  template <typename Result>
  StatusOr<Result> WriteFor(InternalRaftRequest* request) {
    const Call call(calls_.get());
    if (call.refused()) return errors::Stopped();
    ASSIGN_OR_RETURN(ApplyResult applied, Write(request));
    Result result = std::get<Result>(std::move(applied));
    OwnBytes(&result);
    return result;
  }

  void OnFatal(const Status& status);
  // Whether the caller is a callback, the logger or the Env, called by us.
  bool InCallback() const {
    return CallbackScope::Inside(this) || loop_.InLoop() || flusher_->InLoop();
  }
  Status Stop();

  const DbOptions options_;
  // node_ is used only inside a Call or under node_mutex_. Shared with Shrink,
  // which may still be returning when the Db is destroyed.
  const std::shared_ptr<CallGate> calls_ = std::make_shared<CallGate>();
  WriteGate gate_{options_.max_tail_bytes};  // outlives who calls it: the loops
  WatchReaders readers_;
  std::atomic<bool> failed_ = false;  // on_fatal has been called
  // The newest compaction that may still be freeing space; 0: none.
  std::atomic<int64_t> compacting_ = 0;

  Mutex snapshot_mutex_;  // two snapshots to one path would share a temporary
  Mutex close_mutex_;     // held while the store is closing
  Status close_status_ GUARDED_BY(close_mutex_);
  mutable Mutex node_mutex_;
  Revision last_revision_ GUARDED_BY(node_mutex_);  // once node_ is null

  CombiningLoop loop_{"strata"};
  std::unique_ptr<Loop> flusher_ = NewThreadedLoop("strata-flush");
  std::unique_ptr<Loop> background_ = NewThreadedLoop("strata-log");
  std::unique_ptr<Loop> compactor_ = options_.backend == BackendKind::kLevelDb
                                         ? NewThreadedLoop("strata-compact")
                                         : nullptr;
  std::unique_ptr<Loop> watch_feeder_ = NewThreadedLoop("strata-watch");
  std::unique_ptr<Node> node_;  // the first to end: it runs on the loops
};

Status DbImpl::Start(const std::string& directory) {
  ASSIGN_OR_RETURN(const NodeOptions node, ToNodeOptions(directory, options_));
  const NodeWorld world{
      .env = options_.env,
      .loop = &loop_,
      .flusher = flusher_.get(),
      .background = background_.get(),
      .compactor = compactor_.get(),
      .helper = flusher_.get(),
      .watch_feeder = watch_feeder_.get(),
      .logger = options_.logger,
      .after_flush = [this](const Status& status) { gate_.Tried(status); },
      .on_fatal = [this](const Status& status) { OnFatal(status); }};
  ASSIGN_OR_RETURN(node_, Node::Open(node, world));
  gate_.Open(node_->store());
  return Status::Ok();
}

// The log and the backend may each report a failure.
void DbImpl::OnFatal(const Status& status) {
  CHECK(options_.on_fatal != nullptr) << status.ToString();
  gate_.Tried(status);
  if (failed_.exchange(true)) return;
  const CallbackScope scope(this);
  options_.on_fatal(status);
}

StatusOr<ApplyResult> DbImpl::Write(InternalRaftRequest* request) {
  RETURN_IF_ERROR(CheckQuota(*request));
  StatusOr<ApplyResult> result = Propose(request);
  if (result.ok() || result.status() != errors::NoSpace()) return result;
  // The request fits, so this is an alarm that the directory has kept from a
  // server or an earlier release. Nobody else could clear it.
  for (const AlarmRecord& alarm : node_->alarms()) {
    if (alarm.type != etcdserverpb::NOSPACE) continue;
    InternalRaftRequest clear;
    clear.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
    clear.mutable_alarm()->set_memberid(alarm.member.value());
    clear.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
    RETURN_IF_ERROR(Propose(&clear).status());
  }
  return Propose(request);
}

Status DbImpl::CheckQuota(const InternalRaftRequest& request) {
  const uint64_t cost = QuotaCost(request);
  const auto fits = [&] {
    const Store* const store = node_->store();
    return cost <
           QuotaRoom(options_.quota_bytes, store).Left(store->memtable_bytes());
  };
  if (cost == 0 || fits()) return Status::Ok();
  // A request that could never be accepted says so, as in etcd.
  if (request.ByteSizeLong() > limits::kMaxRequestBytes) {
    return errors::RequestTooLarge();
  }
  int64_t revision = compacting_.load();
  if (revision > 0 && !InCallback()) {
    const auto done = std::make_shared<std::promise<void>>();
    const std::future<void> finished = done->get_future();
    node_->WaitCompacted(Revision(revision), [done] { done->set_value(); });
    finished.wait_for(kCompactionWait);
    compacting_.compare_exchange_strong(revision, 0);
  }
  return fits() ? Status::Ok() : errors::NoSpace();
}

StatusOr<ApplyResult> DbImpl::Propose(InternalRaftRequest* request) {
  // Whoever has the directory may do everything.
  node_->auth()->NameRoot(request);
  const uint64_t bytes = request->ByteSizeLong();
  // The flusher cannot wait for itself, nor the log for the flusher.
  const bool on_loop = loop_.InLoop();
  RETURN_IF_ERROR(
      gate_.Enter(bytes, /*may_wait=*/!on_loop && !flusher_->InLoop()));
  bool done = false;
  StatusOr<ApplyResult> result = ApplyResult();
  if (on_loop) {
    result = WouldDeadlock("a write");
  } else {
    loop_.RunUntilDone(&done, [&] {
      node_->Propose(request, [&](StatusOr<ApplyResult> reply) {
        result = std::move(reply);
        done = true;
      });
    });
  }
  gate_.Leave(bytes);
  return result;
}

StatusOr<PutResult> DbImpl::Put(const PutRequest& request) {
  InternalRaftRequest proposal;
  ToProto(request, proposal.mutable_put());
  RETURN_IF_ERROR(CheckPut(proposal.put()));
  return WriteFor<PutResult>(&proposal);
}

StatusOr<RangeResult> DbImpl::Range(const RangeRequest& request) const {
  if (request.range.key.empty()) return errors::EmptyKey();
  if (request.sort_order < SortOrder::kNone ||
      request.sort_order > SortOrder::kDescend ||
      request.sort_target < SortTarget::kKey ||
      request.sort_target > SortTarget::kValue) {
    return errors::InvalidSortOption();
  }
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  StatusOr<RangeResult> result = node_->store()->Range(request);
  if (result.ok()) OwnBytes(&*result);
  return result;
}

StatusOr<DeleteRangeResult> DbImpl::DeleteRange(
    const DeleteRangeRequest& request) {
  InternalRaftRequest proposal;
  ToProto(request, proposal.mutable_delete_range());
  RETURN_IF_ERROR(CheckDeleteRange(proposal.delete_range()));
  return WriteFor<DeleteRangeResult>(&proposal);
}

StatusOr<TxnResult> DbImpl::Txn(const TxnRequest& request) {
  RETURN_IF_ERROR(CheckTxnShape(request));
  InternalRaftRequest proposal;
  ToProto(request, proposal.mutable_txn());
  RETURN_IF_ERROR(CheckTxn(proposal.txn(), limits::kMaxTxnOps));
  return WriteFor<TxnResult>(&proposal);
}

Status DbImpl::Compact(Revision revision) {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  InternalRaftRequest proposal;
  proposal.mutable_compaction()->set_revision(revision.value());
  RETURN_IF_ERROR(Write(&proposal).status());
  compacting_ = node_->store()->compact_revision().value();
  return Status::Ok();
}

StatusOr<LeaseId> DbImpl::GrantLease(int64_t ttl_seconds, LeaseId id) {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  InternalRaftRequest proposal;
  if (id == LeaseId()) id = node_->NewLeaseId();
  proposal.mutable_lease_grant()->set_id(id.value());
  proposal.mutable_lease_grant()->set_ttl(ttl_seconds);
  RETURN_IF_ERROR(Write(&proposal).status());
  return id;
}

// For a lease that has expired, the reply waits until its keys are deleted.
StatusOr<int64_t> DbImpl::KeepLeaseAlive(LeaseId id) {
  std::future<StatusOr<int64_t>> renewed;
  {
    const Call call(calls_.get());
    if (call.refused()) return errors::Stopped();
    if (loop_.InLoop()) return WouldDeadlock("KeepLeaseAlive");
    node_->RenewLease(id, LateReply<int64_t>::To(&renewed));
  }
  return renewed.get();
}

Status DbImpl::RevokeLease(LeaseId id) {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  InternalRaftRequest proposal;
  proposal.mutable_lease_revoke()->set_id(id.value());
  return Write(&proposal).status();
}

StatusOr<LeaseStatus> DbImpl::GetLease(LeaseId id) const {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  ASSIGN_OR_RETURN(const Duration left, node_->LeaseTimeLeft(id));
  const LeaseTable& leases = node_->store()->leases();
  const std::optional<LeaseRecord> lease = leases.Find(id);
  if (!lease.has_value()) return errors::LeaseNotFound();
  return LeaseStatus{.id = id,
                     .ttl_seconds = lease->ttl_seconds,
                     .left = left,
                     .keys = leases.Keys(id)};
}

std::vector<LeaseId> DbImpl::Leases() const {
  const Call call(calls_.get());
  return call.refused() ? std::vector<LeaseId>() : node_->Leases();
}

StatusOr<std::unique_ptr<WatchReader>> DbImpl::Watch(
    const WatchRequest& request) {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  return readers_.New(node_->watch_hub(), watch_feeder_.get(), request);
}

Status DbImpl::Snapshot(const std::string& path) {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  // Another snapshot may hold the mutex while it waits for this thread.
  if (InCallback()) {
    if (loop_.InLoop() || !snapshot_mutex_.TryLock()) {
      return WouldDeadlock("Snapshot");
    }
  } else {
    snapshot_mutex_.Lock();
  }
  Status written =
      WriteDbSnapshotFile(options_.env, path, [this](const ByteSink& sink) {
        return node_->store()->WriteSnapshot(sink);
      });
  snapshot_mutex_.Unlock();
  return written;
}

// Close does not wait for a shrink, which may be retrying on a full disk, but
// ends it. It does wait for `progress`, which may use the caller's stack.
StatusOr<ShrinkProgress> DbImpl::Shrink(
    std::function<bool(const ShrinkProgress&)> progress) {
  const std::shared_ptr<CallGate> calls = calls_;
  std::future<StatusOr<ShrinkProgress>> reached;
  {
    const Call call(calls.get());
    if (call.refused()) return errors::Stopped();
    if (InCallback()) return WouldDeadlock("Shrink");
    node_->store()->Shrink(
        [calls, progress = std::move(progress)](const ShrinkProgress& step) {
          const Call reporting(calls.get());
          return !reporting.refused() &&
                 (progress == nullptr || progress(step));
        },
        LateReply<ShrinkProgress>::To(&reached));
  }
  StatusOr<ShrinkProgress> result = reached.get();
  if (!result.ok() && calls->closed()) return errors::Stopped();
  return result;
}

Revision DbImpl::revision() const {
  const Call call(calls_.get());
  if (!call.refused()) return node_->store()->revision();
  const MutexLock lock(&node_mutex_);
  return node_ != nullptr ? node_->store()->revision() : last_revision_;
}

Status DbImpl::Close() {
  if (InCallback() || background_->InLoop() || watch_feeder_->InLoop()) {
    return WouldDeadlock("Close");
  }
  return Stop();
}

Status DbImpl::Stop() {
  const MutexLock closing(&close_mutex_);
  if (calls_->closed() || node_ == nullptr) return close_status_;
  calls_->Close();
  gate_.Close();
  calls_->Drain();
  readers_.Close();
  close_status_ = node_->Stop();
  std::unique_ptr<Node> node;  // destroyed after node_mutex_ is released
  const MutexLock lock(&node_mutex_);
  last_revision_ = node_->store()->revision();
  node.swap(node_);
  return close_status_;
}

}  // namespace

StatusOr<std::unique_ptr<Db>> Db::Open(const std::string& directory,
                                       DbOptions options) {
  auto db = std::make_unique<DbImpl>(std::move(options));
  RETURN_IF_ERROR(db->Start(directory));
  return db;
}

}  // namespace strata
