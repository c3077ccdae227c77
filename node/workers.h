#pragma once

#include <memory>

#include "base/types.h"
#include "engine/store/store.h"
#include "node/applied_position.h"
#include "node/clock_poller.h"
#include "node/cluster/members/history_guard.h"
#include "node/cluster/members/member_context.h"
#include "node/directory/snapshotter.h"
#include "node/own_requests.h"
#include "node/proposals.h"
#include "node/state/auto_compactor.h"
#include "node/state/corruption_checker.h"

namespace strata::node {

// Owns the background workers: the snapshotter, the automatic compactor and,
// with several members, the corruption checker. Each method is called once, by
// the thread that opens or stops the member unless noted otherwise.
class Workers {
 public:
  // All outlive this object.
  Workers(MemberContext* member, engine::Store* store, Proposals* proposals,
          OwnRequests* requests, const ClockPoller* clocks)
      : member_(member),
        store_(store),
        proposals_(proposals),
        requests_(requests),
        clocks_(clocks),
        guard_(member, store,
               [requests](MemberId wrong) { requests->RaiseCorrupt(wrong); }) {}

  HistoryGuard* guard() { return &guard_; }
  const HistoryGuard* guard() const { return &guard_; }

  // REQUIRES: `proposals` is started. `snapshot_index` is the index of the last
  // raft snapshot. `applied` notifies the snapshotter of applied entries; the
  // in-memory backend has no snapshotter.
  void Start(LogIndex snapshot_index, AppliedPosition* applied);
  // In place of Start, for a member without a log of its own.
  void StartCompactor();
  // For a member that uses raft or switches to it. MakeChecker runs on the
  // opening thread or on the loop, StartChecker on the loop.
  void MakeChecker();
  void StartChecker() { checker_->Start(); }

  // Takes a raft snapshot ahead of time. On the loop; may be called repeatedly.
  void TakeSnapshot() {
    if (snapshotter_ != nullptr) snapshotter_->TakeEarly();
  }

  // Null if the member takes no raft snapshots. Any thread, after Start.
  Snapshotter* snapshotter() const { return snapshotter_.get(); }

  // REQUIRES: MakeChecker was called. These block; not on a loop of the member.
  void StopChecker() { checker_->Stop(); }
  void StopCompactor() { compactor_.reset(); }
  void StopSnapshotter() {
    if (snapshotter_ != nullptr) snapshotter_->Stop();
  }
  // Snapshotter::TakeLast.
  void TakeLastSnapshot(Wal* wal) {
    if (snapshotter_ != nullptr) snapshotter_->TakeLast(wal);
  }

 private:
  MemberContext* const member_;
  engine::Store* const store_;
  Proposals* const proposals_;
  OwnRequests* const requests_;
  const ClockPoller* const clocks_;

  HistoryGuard guard_;
  std::unique_ptr<Snapshotter> snapshotter_;
  std::unique_ptr<AutoCompactor> compactor_;
  std::unique_ptr<CorruptionChecker> checker_;
};

}  // namespace strata::node
