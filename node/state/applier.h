#pragma once

#include <functional>

#include "base/status.h"
#include "engine/store/store.h"
#include "node/auth/auth_store.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/alarms.h"
#include "node/state/apply_hook.h"
#include "node/state/apply_result.h"
#include "node/state/cluster.h"
#include "node/state/command.h"
#include "node/state/lessor.h"
#include "node/state/plain_write.h"
#include "node/stats/node_stats.h"
#include "raft/types.h"

namespace strata::node {

class Tenants;  // node/limits/tenants/tenants.h

// The parts that entries change, which all outlive the applier, and its option.
struct AppliedTo {
  engine::Store* store = nullptr;
  Cluster* cluster = nullptr;
  Alarms* alarms = nullptr;
  Lessor* lessor = nullptr;
  AuthStore* auth = nullptr;
  NodeCounters* counters = nullptr;
  // Stores a lease's checkpointed remaining time in the lease table, even at
  // levels that otherwise do not.
  bool persist_lease_checkpoints = false;
  ApplyHook* hook = nullptr;                      // may be null
  Tenants* tenants = nullptr;                     // may be null
  std::function<void()> rules_changed = nullptr;  // of kept history
};

// Turns log entries into changes of the store and the cluster: one switch, the
// same for an entry just proposed and for one replayed. Deterministic: its
// effects depend only on the log. Bound to the apply thread.
class Applier {
 public:
  // `compacted` is called on the store's flusher when a compaction up to that
  // revision has physically finished.
  Applier(const AppliedTo& to, std::function<void(Revision)> compacted)
      : store_(to.store),
        cluster_(to.cluster),
        alarms_(to.alarms),
        lessor_(to.lessor),
        auth_(to.auth),
        counters_(to.counters),
        persist_lease_checkpoints_(to.persist_lease_checkpoints),
        hook_(to.hook),
        tenants_(to.tenants),
        rules_changed_(to.rules_changed),
        compacted_(std::move(compacted)) {}

  // Returns the request's result, or the error with which it is rejected.
  // `waiter` decides only which key-values the result has: deferred_reads.h.
  StatusOr<ApplyResult> Apply(const etcdserverpb::InternalRaftRequest& request,
                              LogIndex index, Term term, Waiter waiter);

  // The same for an entry of the log. A batch that nobody waits for has no
  // responses in its result. REQUIRES: outline.request() is not null
  StatusOr<ApplyResult> Apply(const raft::Entry& entry, const Outline& outline,
                              Waiter waiter);

  // Whether no alarm, permission or damage could refuse a write now.
  bool AdmitsAll() const {
    return !alarms_->MayRefuse() && !auth_->enabled() && damage_.ok();
  }
  // Has the effect of the request that `write` encodes. REQUIRES: AdmitsAll()
  StatusOr<PlainWrite::Result> Apply(const PlainWrite& write,
                                     int64_t time_micros, LogIndex index,
                                     Term term);

  // Serves a request that changes no table, without an entry.
  StatusOr<ApplyResult> Query(
      const etcdserverpb::InternalRaftRequest& request) {
    return Admit(request, store_->applied(), Waiter::kClient);
  }

  // Replays an entry. Its request may be rejected, as it was the first time;
  // returns an error only if the entry cannot be applied at all.
  Status Replay(const raft::Entry& entry);

  // Not OK once an entry met damage: it may be half applied, and none may
  // follow it.
  const Status& damage() const { return damage_; }
  // A snapshot has replaced the state.
  void ForgetDamage() { damage_ = Status::Ok(); }

 private:
  // Applies the request unless an alarm or auth forbids it; all members agree.
  StatusOr<ApplyResult> Admit(const etcdserverpb::InternalRaftRequest& request,
                              LogIndex index, Waiter waiter);
  StatusOr<PlainWrite::Result> AdmitBatch(
      const etcdserverpb::RequestHeader& header, const PlainWrite& batch);
  void RaiseDeadlineCount(const etcdserverpb::RequestHeader& header);
  Access AccessOf(const etcdserverpb::RequestHeader& header) const;
  StatusOr<ApplyResult> Dispatch(
      const etcdserverpb::InternalRaftRequest& request, LogIndex index,
      Waiter waiter);

  // Also for a change of kept history.
  StatusOr<ApplyResult> Compact(
      const etcdserverpb::InternalRaftRequest& request);
  StatusOr<ApplyResult> Txn(TxnRequest request, Waiter waiter);
  StatusOr<ApplyResult> DeleteRange(DeleteRangeRequest request, Waiter waiter);
  StatusOr<ApplyResult> GrantLease(
      const etcdserverpb::LeaseGrantRequest& request);
  StatusOr<ApplyResult> RevokeLease(LeaseId id);
  StatusOr<ApplyResult> CheckpointLeases(
      const etcdserverpb::LeaseCheckpointRequest& request);

  engine::Store* const store_;
  Cluster* const cluster_;
  Alarms* const alarms_;
  Lessor* const lessor_;
  AuthStore* const auth_;
  NodeCounters* const counters_;
  const bool persist_lease_checkpoints_;
  ApplyHook* const hook_;
  Tenants* const tenants_;
  const std::function<void()> rules_changed_;
  const std::function<void(Revision)> compacted_;
  Status damage_;
};

}  // namespace strata::node
