#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "engine/watch/watch_hub.h"
#include "node/applied_position.h"
#include "node/cluster/members/cluster_version.h"
#include "node/cluster/members/member_context.h"
#include "node/cluster/members/new_voters.h"
#include "node/cluster/members/peers.h"
#include "node/entry_clock.h"
#include "node/leader_duties.h"
#include "node/member_store.h"
#include "node/proposals.h"
#include "node/proto/raft_internal.pb.h"
#include "node/quota_room.h"
#include "node/snapshot_installer.h"
#include "node/snapshot_maker.h"
#include "node/state/applier.h"
#include "node/state/command.h"
#include "node/state/entry_observer.h"
#include "node/stats/slow_log.h"
#include "raft/shell/machine.h"

namespace strata::node {

class Expirer;       // node/expirer.h
class Keeper;        // node/keeper.h
class CallerLedger;  // node/limits/callers/ledger.h

// The state machine: applies entries to the store, responds to their proposers,
// changes the membership, and installs snapshots.
// The replicator calls it on the member's loop.
class MemberMachine final : public raft::Machine {
 public:
  // The parts that the machine changes or notifies; all outlive it.
  struct Parts {
    const MemberStore* store = nullptr;
    engine::WatchHub* watch_hub = nullptr;
    Alarms* alarms = nullptr;
    Lessor* lessor = nullptr;
    AuthStore* auth = nullptr;
    CompactionWaiters* compactions = nullptr;
    Proposals* proposals = nullptr;
    Peers* peers = nullptr;
    ClusterVersion* version = nullptr;
    NewVoters* new_voters = nullptr;
    Tenants* tenants = nullptr;
    Expirer* expirer = nullptr;
    Keeper* keeper = nullptr;
    CallerLedger* callers = nullptr;
  };

  MemberMachine(MemberContext* member, const Parts& parts);

  // raft::Machine.
  void Apply(std::span<const raft::CommittedEntry> entries) override;
  void Fail(const Status& status) override { member_->Fail(status); }
  Status CheckConfChange(const raft::Entry& entry) override;
  void ApplyConfChange(const raft::Entry& entry,
                       const Status& admitted) override;
  bool HasRoom() const override {
    return !IsHalted() && store_->memtable_bytes() <= max_memtable_bytes_;
  }
  bool IsHalted() const override { return member_->damage.halted(); }
  bool IsDamaged(MemberId member) const override {
    return member_->damage.IsDamaged(member);
  }
  std::optional<std::string> TakeDamageNotice() override {
    return member_->damage.TakeNotice();
  }
  raft::SnapshotMetadata Applied() const override {
    return applied_.Metadata();
  }
  void MakeSnapshot(
      raft::Message message,
      std::function<void(StatusOr<raft::OutgoingSnapshot>)> done) override;
  void InstallSnapshot(const raft::Snapshot& snapshot,
                       std::function<void(const Status&)> done) override;
  void LeaderChanged(const raft::SoftState& now) override {
    slow_log_.LeaderChanged();
    duties_.LeaderChanged(now);
  }
  void Removed() override { peers_->RemoveSelf(); }
  bool IsRemoved(MemberId member) const override {
    return member_->cluster.IsRemoved(member);
  }

  // As in Node.
  std::optional<StatusOr<PlainWrite::Result>> WriteNow(const PlainWrite& write,
                                                       SyncTime sync);
  Status SyncWithheld();

  // Makes the watches look at the state of the member again.
  void WakeWatchers() { watch_hub_->CallAll(); }

  // For the opening of the member.
  Applier* applier() { return &applier_; }
  // The users and roles were read from the store. No watcher exists yet, so
  // none has to be checked again.
  void AuthRestored() { auth_changes_ = auth_->changes(); }
  // Reports to the observer, if there is one, where the next entries continue.
  void ResetObserver();
  AppliedPosition* applied() { return &applied_; }
  LeaderDuties* duties() { return &duties_; }

  SlowLog* slow_log() { return &slow_log_; }  // any thread
  const SlowLog& slow_log() const { return slow_log_; }

 private:
  // An entry that has no proposal here, as the log has it.
  struct Decoded {
    Status status;  // an error is reported when the entry's turn has come
    Outline outline;
  };

  // An entry of WriteNow.
  struct Written {
    raft::Entry entry;
    uint64_t call = 0;
    StatusOr<PlainWrite::Result> result = PlainWrite::Result();
    AppliedPoint point;  // only for the observer
  };

  // Shows the withheld entries to readers, and to all who follow the log.
  void Publish();
  void EndBatch();
  // The error for a request that has met damage while it was applied.
  Status ReportDamage();
  void LogSlowWrite(const raft::Entry& entry, Duration took);
  void ApplyGroup(std::span<const raft::CommittedEntry> entries);
  // `logged` is null if the entry has a proposal.
  void ApplyOne(const raft::CommittedEntry& entry, const Decoded* logged);
  void ApplyProposed(const raft::CommittedEntry& entry);
  void ApplyLogged(const raft::Entry& entry, const Decoded& decoded);
  // `apply` gives `request` to the applier.
  template <typename Function>
  StatusOr<ApplyResult> ApplyRequest(
      const etcdserverpb::InternalRaftRequest& request, const Function& apply);
  bool TakeRoom(uint64_t cost);
  void Answer(bool had_room, StatusOr<ApplyResult> result,
              const std::function<void(StatusOr<ApplyResult>)>& reply);
  Time TellIfSlow(const raft::CommittedEntry& entry, Time began,
                  const Status& status);
  // These REQUIRE an observer.
  void Observe(const raft::Entry& entry);
  void ObserveProposed(const raft::CommittedEntry& entry);
  AppliedPoint PointAt(LogIndex index, Term term) const;

  // Constant after construction.
  MemberContext* const member_;
  Loop* const loop_;
  engine::Store* const store_;
  engine::WatchHub* const watch_hub_;
  const AuthStore* const auth_;
  Proposals* const proposals_;
  Peers* const peers_;
  Expirer* const expirer_;
  Keeper* const keeper_;
  CallerLedger* const callers_;
  RequestTimes* const times_;
  const uint64_t max_memtable_bytes_;
  const QuotaRoom quota_;
  EntryObserver* const observer_;  // may be null
  ApplyHook* const hook_;          // likewise

  SlowLog slow_log_;

  // Bound to the member's loop.
  Applier applier_;
  AppliedPosition applied_;
  LeaderDuties duties_;
  SnapshotMaker snapshot_maker_;
  SnapshotInstaller snapshot_installer_;
  Time apply_began_ = {};      // start time of the next entry
  uint64_t auth_changes_ = 0;  // auth_->changes() as watchers last saw it
  uint64_t room_ = 0;          // left in the quota for the batch being applied
  std::string encoded_;        // a proposal's request, for the observer
  // For WriteNow. The first withheld_ entries are not published yet, and the
  // others are kept for their memory.
  std::vector<Written> written_;
  size_t withheld_ = 0;
  int64_t last_micros_ = 0;
  EntryClock clock_{loop_};
};

}  // namespace strata::node
