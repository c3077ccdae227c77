#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/cluster/members/cluster_version.h"
#include "node/cluster/members/member_changes.h"
#include "node/cluster/members/member_context.h"
#include "node/cluster/members/new_voters.h"
#include "node/cluster/members/peers.h"
#include "node/cluster/members/publisher.h"
#include "node/common/errors.h"
#include "node/directory/data_dir.h"
#include "node/expiry.h"
#include "node/keeper.h"
#include "node/lease_requests.h"
#include "node/limits/callers/ledger.h"
#include "node/limits/space/disk_space.h"
#include "node/limits/tenants/tenants.h"
#include "node/member_machine.h"
#include "node/member_store.h"
#include "node/node.h"
#include "node/own_requests.h"
#include "node/proposals.h"
#include "node/replicators.h"
#include "node/state/alarms.h"
#include "node/state/compaction_waiters.h"
#include "node/state/entry_observer.h"
#include "node/state/lessor.h"
#include "node/workers.h"

namespace strata::node {

// The Node: owns the parts of a member, opens and stops them, and forwards each
// call to the part that serves it. The parts do the work and have the state:
//
//   proposals           requests in flight to the log
//   replicators         chooses, starts and stops the replicator
//   member_machine      applies the log, with the help of an
//                       applied_position, leader_duties, a snapshot_maker and a
//                       snapshot_installer
//   lease_requests      lease queries to the leader, through leader_questions
//   auth                users, roles, and logins (node/auth/)
//   expiry              puts with a TTL, and the deletes that end them
//   keeper              the rules that keep history, and purges
//   tenants             limits, and the usage of prefixes
//   (node/limits/tenants/) own_requests        the member's internal requests
//   workers             background work
//   member_store        how the store is opened
//   node/cluster/members/     membership and the cluster version
//
// All parts share a MemberContext. They use the log through the interface
// Consensus, which a test can replace with a fake.
class NodeImpl final : public Node {
 public:
  NodeImpl(std::unique_ptr<MemberContext> member, std::unique_ptr<Auth> auth,
           MemberStore store);

  // The part of opening that can fail. The store has taken `dir`'s backend.
  Status Start(DataDir dir);

  // Node.
  void ProposeWith(etcdserverpb::InternalRaftRequest* request,
                   const WriteTerms& terms,
                   std::function<void(StatusOr<ApplyResult>)> reply) override;
  StatusOr<TxnResult> Probe(const etcdserverpb::TxnRequest& probe,
                            uint64_t max_ops) const override {
    return proposals_.Probe(probe, max_ops);
  }
  void ProposeDeferred(
      etcdserverpb::InternalRaftRequest* request,
      std::function<void(StatusOr<ApplyResult>)> reply) override {
    Submit(request, {}, std::move(reply));
  }
  bool TakesPlainWrites() const override {
    return tenants_.gate() == nullptr && !auth_->store().enabled();
  }
  std::optional<StatusOr<PlainWrite::Result>> WriteNow(const PlainWrite& write,
                                                       SyncTime sync) override {
    if (!TakesPlainWrites() || expirer()->IsBehind() ||
        !CheckNotReplaced().ok()) {
      return std::nullopt;
    }
    return machine_.WriteNow(write, sync);
  }
  Status SyncWithheld() override { return machine_.SyncWithheld(); }
  bool HoldWrites() override { return proposals_.replicator()->HoldWrites(); }
  void ReleaseWrites() override { proposals_.replicator()->ReleaseWrites(); }
  bool TakesLoads() const override {
    return TakesPlainWrites() && replicators_.TakesLoads();
  }
  std::optional<StatusOr<Revision>> Load(const engine::SortedPuts& puts,
                                         std::string_view by,
                                         const OnLoop& on_loop) override {
    return replicators_.Load(puts, by, [&](const std::function<void()>& load) {
      on_loop([&] {
        if (TakesPlainWrites() && !expirer()->IsBehind()) load();
      });
    });
  }
  void ReadIndex(std::function<void(const Status&)> done) override;
  void AwaitCompaction(Revision revision,
                       std::function<void(const Status&)> done) override {
    compactions_.Wait(revision, std::move(done));
  }
  void AbandonWaits() override { compactions_.GiveUp(errors::Stopped()); }
  std::unique_ptr<Erasure> NewErasure() override;
  void ReportBlockedShrink() override;
  LeaseId NewLeaseId() override {
    LeaseKeeper* const keeper = proposals_.replicator()->lease_keeper();
    if (keeper != nullptr) return keeper->NewLeaseId();
    return LeaseId(static_cast<int64_t>(proposals_.ids()->Next() & INT64_MAX));
  }
  void RenewLease(LeaseId id,
                  std::function<void(StatusOr<int64_t>)> reply) override {
    if (Status open = CheckNotReplaced(); !open.ok())
      return reply(std::move(open));
    lease_requests_.RenewLease(id, std::move(reply));
  }
  StatusOr<Duration> LeaseTimeLeft(LeaseId id) const override {
    return lease_requests_.LeaseTimeLeft(id);
  }
  void ShortenLease(LeaseId id, Duration left) override {
    lessor_.Shorten(id, left);
  }
  void DescribeLease(
      LeaseId id, bool with_keys,
      std::function<void(StatusOr<LeaseDescription>)> reply) override;
  std::vector<LeaseId> Leases() const override {
    return lease_requests_.Leases();
  }
  void AddMember(
      const std::vector<std::string>& peer_urls, bool is_learner,
      std::function<void(StatusOr<snapshot::MemberRecord>)> reply) override {
    changes_.AddMember(peer_urls, is_learner, std::move(reply));
  }
  void AddLearner(const snapshot::MemberRecord& learner,
                  MembersReply reply) override {
    changes_.AddLearner(learner, std::move(reply));
  }
  void RemoveMember(MemberId id, MembersReply reply) override {
    changes_.RemoveMember(id, std::move(reply));
  }
  void UpdateMember(MemberId id, const std::vector<std::string>& peer_urls,
                    MembersReply reply) override {
    changes_.UpdateMember(id, peer_urls, std::move(reply));
  }
  void Promote(const Promotion& promotion, MembersReply reply) override {
    changes_.PromoteMember(promotion, std::move(reply));
  }
  void DescribeFollowers(
      std::function<void(const std::vector<FollowerState>&)> done) override;
  void MoveLeader(MemberId to,
                  std::function<void(const Status&)> done) override {
    changes_.MoveLeader(to, std::move(done));
  }
  void ValidateDowngrade(const std::string& target,
                         std::function<void(const Status&)> done) override {
    version_.ValidateDowngrade(target, std::move(done));
  }
  void EnableDowngrade(const std::string& target,
                       std::function<void(const Status&)> done) override {
    version_.EnableDowngrade(target, std::move(done));
  }
  void CancelDowngrade(std::function<void(const Status&)> done) override {
    version_.CancelDowngrade(std::move(done));
  }
  Downgrade downgrade() const override { return member_->cluster.downgrade(); }
  std::vector<AlarmRecord> alarms() const override;
  Status CheckDamage() const override { return member_->damage.damage(); }
  Status CheckDiskSpace() const override {
    return member_->space->gate()->Check();
  }
  Auth* auth() override { return auth_.get(); }
  engine::Store* store() override { return store_.store.get(); }
  StorageSettings storage_settings() override {
    return StorageSettings::Of(member_->options, store()->Sizes());
  }
  Expirer* expirer() override { return expiry_.expirer(); }
  Keeper* keeper() override { return &keeper_; }
  std::optional<int64_t> CheckedWallNow() const override {
    return expiry_.clocks()->CheckedWallNow();
  }
  std::optional<int64_t> AgingNow(Duration age) const override {
    return expiry_.clocks()->AgingNow(age);
  }
  engine::WatchHub* watch_hub() override { return watch_hub_.get(); }
  MemberId member_id() const override { return member_->self; }
  bool is_learner() const override { return member_->IsLearner(); }
  ClusterId cluster_id() const override { return member_->cluster_id; }
  History history() const override { return member_->history.history(); }
  PeerReport peer_report() const override { return workers_.guard()->Report(); }
  Level level() const override { return member_->level; }
  ReplicatorStatus replication() const override;
  snapshot::Membership membership() const override;
  raft::SnapshotMetadata Applied() const override { return machine_.Applied(); }
  Status CheckMembers() const override;
  NodeStats stats() const override;
  SlowLog* slow_log() override { return machine_.slow_log(); }
  RequestTimes* request_times() override {
    return &member_->counters.request_times;
  }
  CallerLedger* callers() override { return &callers_; }
  Tenants* tenants() override { return &tenants_; }
  Status Stop() override;

 private:
  Status CheckNotReplaced() const {
    const EntryObserver* const observer = member_->world.observer;
    return observer == nullptr ? Status::Ok() : observer->Refusal();
  }
  // ProposeDeferred, on these terms.
  void Submit(etcdserverpb::InternalRaftRequest* request,
              const WriteTerms& terms,
              std::function<void(StatusOr<ApplyResult>)> reply);
  // The rest of Submit, once the member has published its name.
  void SubmitPublished(etcdserverpb::InternalRaftRequest* request,
                       const WriteTerms& terms,
                       std::function<void(StatusOr<ApplyResult>)> reply);

  // In construction order. The replicators are destroyed first, because they
  // call the other parts.
  const std::unique_ptr<MemberContext> member_;
  const std::unique_ptr<Auth> auth_;
  CallerLedger callers_{member_->world.loop};
  Alarms alarms_;
  CompactionWaiters compactions_;
  const MemberStore store_;
  Tenants tenants_;
  Proposals proposals_;
  const std::unique_ptr<engine::WatchHub> watch_hub_;
  OwnRequests own_requests_;
  Expiry expiry_{member_.get(), store_.store.get(), &proposals_, auth_.get()};
  Keeper keeper_{member_.get(), store_.store.get(), &proposals_,
                 auth_.get(),   expiry_.clocks(),   expiry_.expirer()};
  Publisher publisher_;
  Lessor lessor_;
  LeaseRequests lease_requests_;
  ClusterVersion version_;
  MemberChanges changes_;
  NewVoters new_voters_;
  Peers peers_;
  MemberMachine machine_;
  Workers workers_;
  Replicators replicators_;
  Wal* wal_ = nullptr;  // the replicator's; null if it has none
};

}  // namespace strata::node
