#include "node/state/applier.h"

#include <utility>

#include "base/format.h"
#include "engine/history/coding.h"
#include "engine/history/policy.h"
#include "engine/store/deadlines.h"
#include "engine/store/lease_table.h"
#include "node/limits/tenants/stored_limits.h"
#include "node/limits/tenants/tenants.h"
#include "node/state/command.h"
#include "node/state/convert.h"
#include "node/state/entry_stamp.h"
#include "node/state/log_place.h"

namespace strata::node {
namespace {

template <typename Result>
StatusOr<ApplyResult> AsApplyResult(StatusOr<Result> result) {
  if (!result.ok()) return result.status();
  return ApplyResult(std::move(*result));
}

StatusOr<PlainWrite::Result> WriteTo(engine::Store* store,
                                     const PlainWrite& write) {
  if (write.is_batch()) {
    ASSIGN_OR_RETURN(const engine::OpsResult written,
                     store->Write(write.ops()));
    return PlainWrite::Result{written.revision, written.changed ? 1 : 0};
  }
  if (write.op().deletes) {
    ASSIGN_OR_RETURN(const auto erased,
                     store->DeleteRange({.range = write.op().range()}));
    return PlainWrite::Result{erased.revision, erased.deleted};
  }
  const StatusOr<PutResult> put = store->Put(write.op().put());
  if (!put.ok()) return put.status();
  return PlainWrite::Result{.revision = put->revision};
}

}  // namespace

StatusOr<PlainWrite::Result> Applier::Apply(const PlainWrite& write,
                                            int64_t time_micros, LogIndex index,
                                            Term term) {
  store_->SetStamp({.micros = time_micros, .by = write.by()});
  StatusOr<PlainWrite::Result> result = WriteTo(store_, write);
  if (!result.ok() && IsDamage(result.status())) {
    damage_ = result.status();
  }
  store_->EndEntry(index, term);
  return result;
}

StatusOr<ApplyResult> Applier::Apply(
    const etcdserverpb::InternalRaftRequest& request, LogIndex index, Term term,
    Waiter waiter) {
  store_->SetStamp(StampOf(request));
  StatusOr<ApplyResult> result = Admit(request, index, waiter);
  if (hook_ != nullptr && damage_.ok()) {
    hook_->OnApplied(request, index, term, &result);
  }
  store_->EndEntry(index, term);
  return result;
}

StatusOr<ApplyResult> Applier::Apply(const raft::Entry& entry,
                                     const Outline& outline, Waiter waiter) {
  const etcdserverpb::InternalRaftRequest& request = *outline.request();
  if (!outline.batch) return Apply(request, entry.index, entry.term, waiter);
  if (waiter == Waiter::kClient ||
      (hook_ != nullptr && hook_->WantsResult(request))) {
    Outline whole;
    if (Status decoded = DecodeCommand(entry, &whole.command); !decoded.ok())
      return damage_ = std::move(decoded);
    return Apply(*whole.request(), entry.index, entry.term, Waiter::kClient);
  }
  store_->SetStamp(StampOf(request));
  const auto written = AdmitBatch(request.header(), *outline.batch);
  if (IsDamage(written.status())) damage_ = written.status();
  if (hook_ != nullptr && damage_.ok())
    hook_->OnWritten(entry, request.id(), written);
  store_->EndEntry(entry.index, entry.term);
  RETURN_IF_ERROR(written.status());
  TxnResult result;
  result.succeeded = true;
  result.revision = written->revision;
  return ApplyResult(std::move(result));
}

StatusOr<ApplyResult> Applier::Admit(
    const etcdserverpb::InternalRaftRequest& request, LogIndex index,
    Waiter waiter) {
  RaiseDeadlineCount(request.header());
  if (const Revision loaded(request.header().known_revision());
      IsLoadRequest(request) && loaded > store_->revision()) {
    return damage_ = DataLossError(Format(
               "the database lacks the revisions {} to {}, which a bulk load "
               "has written without the log",
               store_->revision() + 1, loaded));
  }
  RETURN_IF_ERROR(alarms_->Refusal(request, *cluster_));
  if (auth_->enabled()) {
    RETURN_IF_ERROR(
        AccessOf(request.header()).Check(request, store_->leases()));
  }
  StatusOr<ApplyResult> result = Dispatch(request, index, waiter);
  if (IsDamage(result.status())) damage_ = result.status();
  return result;
}

StatusOr<PlainWrite::Result> Applier::AdmitBatch(
    const etcdserverpb::RequestHeader& header, const PlainWrite& batch) {
  RaiseDeadlineCount(header);
  RETURN_IF_ERROR(alarms_->Refusal(batch));
  if (auth_->enabled()) {
    const Access access = AccessOf(header);
    engine::PlainOp op;
    for (std::string_view ops = batch.ops(); engine::ConsumeOp(&ops, &op);) {
      RETURN_IF_ERROR(access.CheckWrite(op.range()));
      RETURN_IF_ERROR(access.CheckLeaseWrite(store_->leases(), op.lease));
    }
  }
  return WriteTo(store_, batch);
}

void Applier::RaiseDeadlineCount(const etcdserverpb::RequestHeader& header) {
  if (const uint64_t count = header.strata_deadline_count()) {
    store_->deadlines()->RaiseCount(count);
  }
}

Access Applier::AccessOf(const etcdserverpb::RequestHeader& header) const {
  return auth_->AccessOf(
      {.user = header.username(), .revision = header.auth_revision()});
}

StatusOr<ApplyResult> Applier::Dispatch(
    const etcdserverpb::InternalRaftRequest& request, LogIndex index,
    Waiter waiter) {
  if (request.has_put()) {
    PutRequest put = FromProto(request.put());
    put.prev_kv = put.prev_kv && waiter == Waiter::kClient;
    return AsApplyResult(store_->Put(put));
  }
  if (request.has_txn()) return Txn(FromProto(request.txn()), waiter);
  if (request.has_delete_range()) {
    return DeleteRange(FromProto(request.delete_range()), waiter);
  }
  if (request.has_compaction() || ChangesKept(request)) return Compact(request);
  if (request.has_lease_grant()) return GrantLease(request.lease_grant());
  if (request.has_lease_revoke()) {
    return RevokeLease(LeaseId(request.lease_revoke().id()));
  }
  if (request.has_lease_checkpoint()) {
    return CheckpointLeases(request.lease_checkpoint());
  }
  if (ChangesLimits(request)) {
    ASSIGN_OR_RETURN(const Limits limits, ApplyLimitChange(request, store_));
    if (tenants_ != nullptr) tenants_->Install(limits);
    return ApplyResult(AlarmResult());
  }
  if (request.has_alarm()) {
    const auto& alarm = request.alarm();
    if (alarm.action() == etcdserverpb::AlarmRequest::ACTIVATE &&
        !CanBeRaised({MemberId(alarm.memberid()), alarm.alarm()},
                     cluster_->membership().cluster_version)) {
      return ApplyResult(AlarmResult());
    }
    return ApplyResult(alarms_->Apply(alarm, store_));
  }
  if (AuthStore::Takes(request)) {
    RETURN_IF_ERROR(cluster_->Apply(request, store_));
    return AsApplyResult(auth_->Apply(request, index, store_));
  }
  RETURN_IF_ERROR(cluster_->Apply(request, store_));
  return ApplyResult();
}

StatusOr<ApplyResult> Applier::Compact(
    const etcdserverpb::InternalRaftRequest& request) {
  const Revision revision(request.compaction().revision());
  std::function<void()> done;
  if (compacted_ != nullptr) done = [this, revision] { compacted_(revision); };
  if (ChangesKept(request)) {
    const auto change = engine::keep::DecodeRow<engine::keep::KeepChange>(
        "", request.header().keep_change());
    if (!change.ok())
      return InvalidArgumentError("cannot decode the change of kept history");
    RETURN_IF_ERROR(store_->ChangeKept(*change, revision, done));
    if (rules_changed_ != nullptr && !request.has_compaction() &&
        change->kind != engine::keep::KeepChange::Kind::kTrim)
      rules_changed_();
  } else {
    RETURN_IF_ERROR(store_->Compact(revision, std::move(done)));
  }
  return ApplyResult(CompactResult{store_->revision()});
}

StatusOr<ApplyResult> Applier::Txn(TxnRequest request, Waiter waiter) {
  const bool reads_now = hook_ != nullptr && waiter == Waiter::kClient;
  if (reads_now || !RemoveReads(waiter, &request)) {
    return AsApplyResult(store_->Txn(request));
  }
  DeferredResult deferred = {.result = {}, .reader = store_->Pin()};
  ASSIGN_OR_RETURN(deferred.result, store_->Txn(request));
  return ApplyResult(std::move(deferred));
}

StatusOr<ApplyResult> Applier::DeleteRange(DeleteRangeRequest request,
                                           Waiter waiter) {
  request.prev_kv = request.prev_kv && waiter == Waiter::kClient;
  if (!request.prev_kv || !IsDeferred(request.range) || hook_ != nullptr) {
    return AsApplyResult(store_->DeleteRange(request));
  }
  request.prev_kv = false;
  DeferredResult deferred = {.result = {}, .reader = store_->Pin()};
  ASSIGN_OR_RETURN(DeleteRangeResult deleted, store_->DeleteRange(request));
  deferred.result = AsTxnResult(std::move(deleted));
  return ApplyResult(std::move(deferred));
}

StatusOr<ApplyResult> Applier::GrantLease(
    const etcdserverpb::LeaseGrantRequest& request) {
  const engine::LeaseRecord lease{
      .id = LeaseId(request.id()),
      .ttl_seconds = lessor_->LastingSeconds(request.ttl())};
  RETURN_IF_ERROR(store_->GrantLease(lease));
  lessor_->Granted(lease);
  Bump(&counters_->leases_granted);
  counters_->lease_ttl.Add(static_cast<double>(lease.ttl_seconds));
  return ApplyResult(LeaseGrantResult{lease.id, lease.ttl_seconds});
}

StatusOr<ApplyResult> Applier::RevokeLease(LeaseId id) {
  if (hook_ != nullptr) hook_->OnRevoking(store_->leases().Keys(id));
  RETURN_IF_ERROR(store_->RevokeLease(id).status());
  lessor_->Revoked(id);
  Bump(&counters_->leases_revoked);
  return ApplyResult();
}

// The remaining times are for the next leader; this leader's timers keep
// running. As in etcd, the request stops at the first lease that no longer
// exists.
StatusOr<ApplyResult> Applier::CheckpointLeases(
    const etcdserverpb::LeaseCheckpointRequest& request) {
  for (const etcdserverpb::LeaseCheckpoint& lease : request.checkpoints()) {
    const LeaseId id(lease.id());
    RETURN_IF_ERROR(store_->CheckpointLease(id, lease.remaining_ttl()));
    if (persist_lease_checkpoints_) {
      store_->PutRecord(engine::Table::kLease, engine::LeaseRecordKey(id),
                        engine::EncodeLeaseRecord(*store_->leases().Find(id)));
    }
    lessor_->Checkpointed(id, lease.remaining_ttl());
  }
  return ApplyResult();
}

Status Applier::Replay(const raft::Entry& entry) {
  Outline outline;
  RETURN_IF_ERROR(DecodeOutline(entry, &outline));
  // A request refused the first time is refused again; only damage is fatal.
  if (outline.batch) {
    Apply(entry, outline, Waiter::kNone).status().IgnoreError();
    return damage_;
  }
  if (const auto* request = outline.request()) {
    store_->SetStamp(StampOf(*request));
    const bool wanted = hook_ != nullptr && hook_->WantsResult(*request);
    StatusOr<ApplyResult> result =
        Admit(*request, entry.index, wanted ? Waiter::kClient : Waiter::kNone);
    RETURN_IF_ERROR(damage_);
    if (hook_ != nullptr) {
      hook_->OnApplied(*request, entry.index, entry.term, &result);
    }
  } else {
    RETURN_IF_ERROR(cluster_->Apply(outline.command, store_));
  }
  store_->EndEntry(entry.index, entry.term);
  return Status::Ok();
}

}  // namespace strata::node
