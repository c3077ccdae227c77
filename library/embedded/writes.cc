#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <variant>

#include "base/host/memory_reserve.h"
#include "engine/errors.h"
#include "engine/history/state/kept_state.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/txn_writes.h"
#include "library/db/author.h"
#include "library/db/batch_ops.h"
#include "library/db/txn_shape.h"
#include "library/embedded/node_db.h"
#include "library/embedded/short_txns.h"
#include "library/embedded/write_limits.h"
#include "node/quota_room.h"
#include "node/state/convert.h"
#include "node/state/count_guard.h"
#include "node/state/entry_stamp.h"
#include "node/state/quota.h"
#include "node/state/validate.h"
#include "node/write_memory.h"

namespace strata::embed {

using etcdserverpb::InternalRaftRequest;

namespace {

// How long a write that exceeds the quota waits for a compaction in progress.
constexpr Duration kCompactionWait = std::chrono::seconds(5);
constexpr Duration kCompactionPoll = std::chrono::milliseconds(10);
constexpr int kCompactionRounds = 8;

// Also waits for the compactions.
std::shared_ptr<Reply<bool>> WhenSwept(engine::Store* store) {
  auto done = std::make_shared<Reply<bool>>();
  FaultDomain::Critical([&] {
    store->AfterCompactions([done](const Status&) { done->Set(true); });
  });
  return done;
}

constexpr int kAuthAttempts = 10;

}  // namespace

Status NodeDb::RefuseOwnHold() const {
  if (!CallerHoldsWrites()) return Status::Ok();
  return FailedPreconditionError(
             "the function of an exclusive transaction has tried to change "
             "keys past the transaction, and that write would wait for the "
             "transaction; write through the transaction, or after it")
      .WithReason(Reason::kOwnWrite);
}

Status NodeDb::QueueJob(
    const Committer::Terms& terms, uint64_t cost, uint64_t bytes,
    const std::function<Committer::Next(node::SyncTime)>& job) {
  // Propose has the better error for a request that is too large.
  if (InCallback() || bytes > options_.max_request_bytes) return Status::Ok();
  if (terms.holder == 0) RETURN_IF_ERROR(RefuseOwnHold());
  RETURN_IF_ERROR(CheckQuota(cost, bytes));
  // The writers that wait for a holder may have filled the gate.
  const Status admitted = gate_.Enter(bytes, /*may_wait=*/terms.holder == 0);
  if (!admitted.ok()) return ExplainFullDisk(admitted);
  const WriteGate::Entered entered{&gate_, bytes};
  return committer_->Run(terms, job);
}

std::optional<StatusOr<node::PlainWrite::Result>> NodeDb::WriteNow(
    const node::PlainWrite& write, std::optional<bool> sync) {
  std::optional<StatusOr<node::PlainWrite::Result>> result;
  if (!write.is_plain()) return result;
  Status ran = RunJob({.sync = Syncs(sync)}, write.quota_cost(),
                      write.body_bytes(), [&](node::SyncTime time) {
                        result = node_->WriteNow(write, time);
                        return Committer::Next::kReturns;
                      });
  if (!ran.ok()) {
    result = std::move(ran);
  } else if (result.has_value() && !result->ok()) {
    result = ExplainFullDisk(result->status());
  }
  return result;
}

StatusOr<node::ApplyResult> NodeDb::Write(InternalRaftRequest* request,
                                          const node::WriteTerms& terms) {
  if (committer_->holder() != 0 && node::NeedsTime(*request) &&
      !terms.passes_hold && !InCallback()) {
    RETURN_IF_ERROR(RefuseOwnHold());
    // The node would hold it too, but this wait can be interrupted.
    RETURN_IF_ERROR(committer_->Run({.sync = false}, [](node::SyncTime) {
      return Committer::Next::kComesBack;
    }));
  }
  RETURN_IF_ERROR(
      CheckQuota(node::QuotaCost(*request), request->ByteSizeLong()));
  StatusOr<node::ApplyResult> result = Propose(request, terms);
  if (result.ok()) return result;
  if (result.status().reason() != Reason::kNoSpace) {
    return ExplainFullDisk(result.status());
  }
  // The request fits, so the alarm is outdated: a server, a client or an
  // earlier release has left it.
  RETURN_IF_ERROR(ClearSpaceAlarms());
  return Propose(request, terms);
}

void NodeDb::WriteGroup(std::span<GroupedWrite> writes) {
  const Call call(calls());
  // The quota is checked here, so an alarm is outdated.
  Status admitted = call.refused() ? StoreClosedError() : ClearSpaceAlarms();
  uint64_t bytes = 0;
  for (GroupedWrite& write : writes) {
    write.status = admitted.ok() ? CheckQuota(node::QuotaCost(*write.request),
                                              write.request->ByteSizeLong(),
                                              write.etcd_quota)
                                 : admitted;
    if (!write.status.ok()) continue;
    node_->auth()->NameRoot(write.request);
    bytes += write.request->ByteSizeLong();
  }
  // The node admits each small write by itself, but the group is logged at
  // once.
  const uint64_t needed = node::WriteMemory::kCopiesOfBytes * bytes;
  admitted = needed > kMemoryReserveBytes && !HasMemoryFor(needed)
                 ? OutOfMemoryError()
                 : gate_.Enter(bytes, /*may_wait=*/true);
  size_t pending = 0;
  for (GroupedWrite& write : writes) {
    if (write.status.ok()) write.status = admitted;
    if (write.status.ok()) ++pending;
  }
  if (!admitted.ok()) return;
  const WriteGate::Entered entered{&gate_, bytes};
  bool done = pending == 0;
  const auto propose = [&] {
    for (GroupedWrite& write : writes) {
      if (!write.status.ok()) continue;
      node_->ProposeWith(write.request, {write.sync},
                         [&](const StatusOr<node::ApplyResult>& result) {
                           write.status = result.status();
                           done = --pending == 0;
                         });
    }
  };
  // On the loop, so that the replies come one at a time.
  if (!done) loop_->RunUntilDone(&done, [&] { loop_->Post(propose); });
  for (GroupedWrite& write : writes) {
    write.status = ExplainFullDisk(write.status);
  }
}

Status NodeDb::ExplainFullDisk(const Status& error) {
  if (error.reason() != Reason::kDiskFull ||
      error.code() != Code::kResourceExhausted || InCallback()) {
    return error;
  }
  return error.WithHint(quota_->ExplainFullDisk());
}

Status NodeDb::ClearSpaceAlarms() {
  if (node_->alarms().empty()) return Status::Ok();
  const snapshot::Membership membership = node_->membership();
  for (const node::AlarmRecord& alarm : node_->alarms()) {
    if (alarm.type != etcdserverpb::NOSPACE) continue;
    if (alarm.member != node_->member_id() &&
        membership.members.contains(alarm.member)) {
      continue;
    }
    InternalRaftRequest clear;
    clear.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
    clear.mutable_alarm()->set_memberid(alarm.member.value());
    clear.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
    RETURN_IF_ERROR(Propose(&clear).status());
  }
  return Status::Ok();
}

Status NodeDb::CheckQuota(uint64_t cost, uint64_t request_bytes,
                          bool etcd_quota) {
  if (cost > 0) NoteWrite(cost);
  uint64_t quota =
      quota_->bytes() < 0 ? UINT64_MAX : static_cast<uint64_t>(quota_->bytes());
  const auto used = [store = node_->store()] {
    return node::QuotaRoom::Used(*store, store->memtable_bytes());
  };
  const uint64_t before = used();
  if (!replicated_ && quota_->IsWarningDue(quota - std::min(quota, before)) &&
      !InCallback()) {
    const CallbackScope scope(this);
    quota_->WarnOfHistory();
  }
  if (etcd_quota) quota = std::min<uint64_t>(quota, node::kDefaultQuotaBytes);
  if (cost == 0 || before + cost < quota) return Status::Ok();
  // A request that could never be accepted says so, as in etcd.
  if (request_bytes > options_.max_request_bytes) {
    return errors::RequestTooLarge();
  }
  if (InCallback()) {
    return errors::NoSpace().WithHint(
        "the store has reached DbOptions::quota_bytes");
  }
  const auto missing = [&] {
    return std::max(used() + cost + 1, quota) - quota;
  };
  Status made = cost < quota ? MakeRoom(missing) : errors::NoSpace();
  if (made.reason() != Reason::kNoSpace) return made;
  return made.WithHint(quota_->ExplainFull(quota, cost));
}

Status NodeDb::MakeRoom(const std::function<uint64_t()>& missing) {
  const engine::Store& store = *node_->store();
  // Other writers may take the space that a compaction has freed.
  for (int round = 0; round < kCompactionRounds && missing() > 0; ++round) {
    const Revision freed_to(freed_compaction_);
    const Revision retained = store.retained_revision();
    if (auto_compaction_ != nullptr) {
      auto_compaction_->CompactNow(missing(), freed_to);
    }
    const Revision at = store.compact_revision();
    // What a purge has saved goes in a sweep, without a new compaction.
    const bool sweeps =
        !engine::KeptState(*store.Pin()->keyspace()).sweeps().empty();
    if (at <= freed_to && !sweeps && retained == store.retained_revision())
      break;
    if (at.value() <= awaited_compaction_ && IsCompactionHeld(store)) break;
    const auto done = sweeps ? WhenSwept(node_->store()) : WhenCompacted(at);
    bool freed = false;
    for (auto polls = kCompactionWait / kCompactionPoll; !freed && polls > 0;
         --polls) {
      if (missing() == 0) return Status::Ok();
      if (calls()->closed()) return StoreClosedError();
      freed = done->WaitFor(kCompactionPoll);
    }
    awaited_compaction_ = at.value();
    if (!freed) break;
    freed_compaction_ = at.value();
  }
  return missing() == 0 ? Status::Ok() : errors::NoSpace();
}

StatusOr<node::ApplyResult> NodeDb::Propose(InternalRaftRequest* request,
                                            const node::WriteTerms& terms) {
  // The owner of the directory has all permissions.
  node_->auth()->NameRoot(request);
  const uint64_t bytes = request->ByteSizeLong();
  // The flusher cannot wait for itself, nor the log for the flusher.
  const bool on_loop = loop_->InLoop();
  // The writes that wait for an exclusive transaction may have filled the gate.
  const bool passes = terms.passes_hold ||
                      (committer_->holder() != 0 && !node::NeedsTime(*request));
  const bool may_wait = !on_loop && !flusher_->InLoop() && !passes;
  RETURN_IF_ERROR(gate_.Enter(bytes, may_wait));
  const WriteGate::Entered entered{&gate_, bytes};
  bool done = false;
  StatusOr<node::ApplyResult> result = node::ApplyResult();
  if (on_loop) {
    result = WouldDeadlock("a write");
  } else if (replicated_) {
    result = ProposeReplicated(*request, terms);
  } else {
    // The caller's thread does the work if no other does.
    loop_->RunUntilDone(&done, [&] {
      node_->ProposeWith(request, terms,
                         [&](StatusOr<node::ApplyResult> reply) {
                           result = std::move(reply);
                           done = true;
                         });
    });
  }
  return result;
}

StatusOr<node::ApplyResult> NodeDb::ProposeReplicated(
    const InternalRaftRequest& request, const node::WriteTerms& terms) {
  for (int attempt = 1;; ++attempt) {
    // The node borrows the request until it replies, which may be after Close
    // has ended this call.
    const auto copy = std::make_shared<InternalRaftRequest>(request);
    node_->auth()->NameRoot(copy.get());
    auto result =
        Await<StatusOr<node::ApplyResult>>("a write", [&](const auto& reply) {
          node_->ProposeWith(
              copy.get(), terms,
              [copy, reply](StatusOr<node::ApplyResult> applied) {
                reply(std::move(applied));
              });
        });
    // An earlier entry had changed the users, so the request had no effect. The
    // node has applied that entry by now.
    const bool outdated =
        !result.ok() && (result.status().reason() == Reason::kUserEmpty ||
                         result.status().reason() == Reason::kAuthOldRevision);
    if (!outdated || attempt == kAuthAttempts) return result;
  }
}

template <typename Result>
StatusOr<Result> NodeDb::WriteFor(InternalRaftRequest* request,
                                  const node::WriteTerms& terms) {
  StatusOr<node::ApplyResult> applied = Write(request, terms);
  if (!applied.ok()) {
    return NameLimit(applied.status(), *request, options_);
  }
  Result& result = std::get<Result>(*applied);
  OwnBytes(&result);
  return std::move(result);
}

StatusOr<PutResult> NodeDb::Put(const PutRequest& request) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  const api::TakenAuthor author;
  if (const auto written = WriteNow(node::PlainWrite(request, author.name()))) {
    if (!written->ok()) return written->status();
    return PutResult{.revision = (*written)->revision, .prev = {}};
  }
  ReusedRequest proposal(&put_request_);
  node::ToProto(request, proposal->mutable_put());
  author.SetIn(proposal->mutable_put());
  RETURN_IF_ERROR(node::CheckPut(proposal->put()));
  StatusOr<PutResult> result = WriteFor<PutResult>(proposal.get());
  if (result.ok()) proposal.Keep();
  return result;
}

StatusOr<DeleteRangeResult> NodeDb::DeleteRange(
    const DeleteRangeRequest& request) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  const api::TakenAuthor author;
  if (const auto written = WriteNow(node::PlainWrite(request, author.name()))) {
    if (!written->ok()) return written->status();
    return DeleteRangeResult{.revision = (*written)->revision,
                             .deleted = (*written)->deleted,
                             .prev = {}};
  }
  InternalRaftRequest proposal;
  node::ToProto(request, proposal.mutable_delete_range());
  author.SetIn(proposal.mutable_delete_range());
  RETURN_IF_ERROR(node::CheckDeleteRange(proposal.delete_range()));
  return WriteFor<DeleteRangeResult>(&proposal);
}

Status NodeDb::Encode(const TxnRequest& txn,
                      InternalRaftRequest* proposal) const {
  node::ToProto(txn, proposal->mutable_txn());
  const uint64_t max_ops = std::min<uint64_t>(options_.max_txn_ops, INT64_MAX);
  return node::CheckTxn(proposal->txn(), static_cast<int64_t>(max_ops));
}

StatusOr<TxnResult> NodeDb::Txn(const TxnRequest& request) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  // RunGets reads a view. Unlike a Txn, a view waits for all overdue keys, may
  // be stale with local_reads, and ignores alarms.
  if (OnlyGets(request, options_.max_txn_ops) && !expirer_->IsBehind() &&
      !(replicated_ && options_.local_reads) && node_->alarms().empty()) {
    return RunGets(*this, request);
  }
  ASSIGN_OR_RETURN(std::optional<TxnResult> guarded, TryGuardedWrite(request));
  if (guarded.has_value()) return *std::move(guarded);
  RETURN_IF_ERROR(CheckTxnShape(request));
  ReusedRequest proposal(&txn_request_);
  if (const Status valid = Encode(request, proposal.get()); !valid.ok()) {
    return NameLimit(valid, *proposal.get(), options_);
  }
  if (node::IsProbe(proposal->txn()))
    return node_->Probe(proposal->txn(), options_.max_txn_ops);
  const api::TakenAuthor author;
  author.SetIn(proposal->mutable_txn());
  const bool passes_hold = committer_->holder() != 0 &&
                           !engine::HasWrite(request) &&
                           (!expirer_->IsBehind() || CallerHoldsWrites());
  StatusOr<TxnResult> result =
      WriteFor<TxnResult>(proposal.get(), {.passes_hold = passes_hold});
  if (result.ok()) proposal.Keep();
  return result;
}

StatusOr<WriteResult> NodeDb::Write(const WriteBatch& batch,
                                    const WriteOptions& options) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (batch.empty() && !options.sync.value_or(false)) {
    RETURN_IF_ERROR(BeforeKeylessRead());
    return WriteResult{.revision = node_->store()->revision(),
                       .unchanged = true};
  }
  const api::TakenAuthor author;
  const api::DisjointOps disjoint(batch);
  const std::string_view ops = disjoint.ops();
  RETURN_IF_ERROR(CheckPlainLimits(disjoint.count(), ops, options_));
  const auto write = node::PlainWrite::Batch(ops, author.name());
  if (const auto written = WriteNow(write, options.sync)) {
    if (!written->ok()) return written->status();
    return WriteResult{(*written)->revision, (*written)->deleted == 0};
  }
  ReusedRequest proposal(&txn_request_);
  node::ToProto(api::TxnOf(ops), proposal->mutable_txn());
  if (!write.is_plain())
    RETURN_IF_ERROR(node::CheckTxn(proposal->txn(), INT64_MAX));
  author.SetIn(proposal->mutable_txn());
  const auto applied = Write(proposal.get(), {.sync = options.sync});
  if (!applied.ok()) {
    return NameLimit(applied.status(), *proposal.get(), options_);
  }
  proposal.Keep();
  const auto& result = std::get<TxnResult>(*applied);
  return WriteResult{result.revision, !engine::HasChanged(result)};
}

Status NodeDb::Compact(Revision revision) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  InternalRaftRequest proposal;
  proposal.mutable_compaction()->set_revision(revision.value());
  return Write(&proposal).status();
}

}  // namespace strata::embed
