#include <chrono>
#include <future>

#include "api/txn_shape.h"
#include "base/limits.h"
#include "embed/local_db.h"
#include "engine/errors.h"
#include "server/node/quota_room.h"
#include "server/state/convert.h"
#include "server/state/quota.h"
#include "server/state/validate.h"

namespace strata::embed {

using etcdserverpb::InternalRaftRequest;

namespace {

// How long a write that exceeds the quota waits for a compaction in progress.
constexpr Duration kCompactionWait = std::chrono::seconds(5);

}  // namespace

StatusOr<server::ApplyResult> LocalDb::Write(InternalRaftRequest* request) {
  RETURN_IF_ERROR(CheckQuota(*request));
  StatusOr<server::ApplyResult> result = Propose(request);
  if (result.ok() || result.status() != errors::NoSpace()) return result;
  // The request fits, so this is an alarm that the directory has kept from a
  // server or an earlier release. Nobody else could clear it.
  for (const server::AlarmRecord& alarm : node_->alarms()) {
    if (alarm.type != etcdserverpb::NOSPACE) continue;
    InternalRaftRequest clear;
    clear.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
    clear.mutable_alarm()->set_memberid(alarm.member.value());
    clear.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
    RETURN_IF_ERROR(Propose(&clear).status());
  }
  return Propose(request);
}

Status LocalDb::CheckQuota(const InternalRaftRequest& request) {
  const uint64_t cost = server::QuotaCost(request);
  const auto fits = [&] {
    const engine::Store* const store = node_->store();
    return cost < server::QuotaRoom(options_.quota_bytes, store)
                      .Left(store->memtable_bytes());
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

StatusOr<server::ApplyResult> LocalDb::Propose(InternalRaftRequest* request) {
  // Whoever has the directory may do everything.
  node_->auth()->NameRoot(request);
  const uint64_t bytes = request->ByteSizeLong();
  // The flusher cannot wait for itself, nor the log for the flusher.
  const bool on_loop = loop_.InLoop();
  RETURN_IF_ERROR(
      gate_.Enter(bytes, /*may_wait=*/!on_loop && !flusher_->InLoop()));
  bool done = false;
  StatusOr<server::ApplyResult> result = server::ApplyResult();
  if (on_loop) {
    result = WouldDeadlock("a write");
  } else {
    loop_.RunUntilDone(&done, [&] {
      node_->Propose(request, [&](StatusOr<server::ApplyResult> reply) {
        result = std::move(reply);
        done = true;
      });
    });
  }
  gate_.Leave(bytes);
  return result;
}

StatusOr<PutResult> LocalDb::Put(const PutRequest& request) {
  InternalRaftRequest proposal;
  server::ToProto(request, proposal.mutable_put());
  RETURN_IF_ERROR(server::CheckPut(proposal.put()));
  return WriteFor<PutResult>(&proposal);
}

StatusOr<DeleteRangeResult> LocalDb::DeleteRange(
    const DeleteRangeRequest& request) {
  InternalRaftRequest proposal;
  server::ToProto(request, proposal.mutable_delete_range());
  RETURN_IF_ERROR(server::CheckDeleteRange(proposal.delete_range()));
  return WriteFor<DeleteRangeResult>(&proposal);
}

StatusOr<TxnResult> LocalDb::Txn(const TxnRequest& request) {
  RETURN_IF_ERROR(CheckTxnShape(request));
  InternalRaftRequest proposal;
  server::ToProto(request, proposal.mutable_txn());
  RETURN_IF_ERROR(server::CheckTxn(proposal.txn(), limits::kMaxTxnOps));
  return WriteFor<TxnResult>(&proposal);
}

Status LocalDb::Compact(Revision revision) {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  InternalRaftRequest proposal;
  proposal.mutable_compaction()->set_revision(revision.value());
  RETURN_IF_ERROR(Write(&proposal).status());
  compacting_ = node_->store()->compact_revision().value();
  return Status::Ok();
}

}  // namespace strata::embed
