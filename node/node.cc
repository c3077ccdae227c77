#include "node/node.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/posix/posix_env.h"
#include "engine/store/lease_table.h"
#include "node/erasure.h"
#include "node/limits/load/txn_reads.h"
#include "node/node_impl.h"
#include "node/replication/standby/standby_requests.h"
#include "node/state/convert.h"
#include "node/state/entry_observer.h"

namespace strata::node {
namespace {

Lessor::Checkpoint MakeCheckpointer(const NodeOptions& options,
                                    OwnRequests* requests) {
  if (!options.lease_checkpoints) return nullptr;
  return [requests](const Lessor::LeftOf& leases,
                    std::function<void(Status)> done) {
    requests->CheckpointLeases(leases, std::move(done));
  };
}

std::unique_ptr<engine::WatchHub> MakeWatchHub(const MemberContext& member,
                                               engine::Store* store,
                                               uint64_t random_seed) {
  const NodeDeps& world = member.world;
  return engine::WatchHub::New(
      store,
      world.watch_feeder != nullptr ? world.watch_feeder : world.background,
      {.progress_interval = member.options.watch_progress_interval,
       .random_seed = random_seed},
      world.logger);
}

Tenants::Deps TenantDeps(const NodeDeps& world, engine::Store* store,
                         const Auth& auth, CallerLedger* callers) {
  return {.store = store,
          .auth = &auth.store(),
          .callers = callers,
          .loop = world.helper != nullptr ? world.helper : world.flusher,
          .logger = world.logger};
}

// Reserves the request's space in its prefixes until `*reply` is called.
Status ReserveSpace(const PrefixGate* gate,
                    const etcdserverpb::InternalRaftRequest& request,
                    Proposals::Reply* reply) {
  ASSIGN_OR_RETURN(PrefixCharges charges, gate->Reserve(request));
  if (charges.empty()) return Status::Ok();
  *reply = [gate, charges = std::move(charges),
            next = std::move(*reply)](StatusOr<ApplyResult> result) {
    gate->Release(charges);
    next(std::move(result));
  };
  return Status::Ok();
}

// Whether damage keeps the member from following its cluster.
bool IsCutOff(const MemberContext& member, const Proposals& proposals) {
  return member.damage.halted() && proposals.capabilities().shares_log;
}

// Does the deferred reads of `request` in one go.
StatusOr<ApplyResult> Complete(const etcdserverpb::InternalRaftRequest& request,
                               DeferredResult deferred) {
  TxnReads reads(request.has_txn() ? FromProto(request.txn())
                                   : AsTxn(FromProto(request.delete_range())),
                 std::move(deferred));
  RETURN_IF_ERROR(reads.Step(SIZE_MAX).status());
  TxnResult result = reads.Take();
  if (request.has_txn()) return ApplyResult(std::move(result));
  return ApplyResult(
      std::get<DeleteRangeResult>(std::move(result.responses.front())));
}

void WarnOfNetworkFileSystem(const DataPaths& paths, const NodeDeps& world) {
  for (const std::string& path : {paths.member, paths.wal}) {
    const std::string_view kind = NetworkFileSystemOf(world.env, path);
    if (kind.empty()) continue;
    return world.logger->Warn(
        "the store is on a network file system, whose locks and syncs may not "
        "protect it; move it to a local one",
        {{"path", path}, {"file-system", kind}});
  }
}

// Adds the database to the files that the log checks before it writes. Returns
// null for a store without a log of its own.
std::shared_ptr<FileWatch> WatchFiles(const NodeOptions& options,
                                      const Wal& wal) {
  std::shared_ptr<FileWatch> files = wal.files();
  if (files == nullptr) return files;
  const std::string database = DataPaths(options).database;
  // LevelDB keeps only its lock open all the time.
  files->Add(options.backend == BackendKind::kLevelDb
                 ? JoinPath(database, "LOCK")
                 : database);
  return files;
}

// Brings the directory's whole log into its database.
Status FlushStandalone(const NodeOptions& options, NodeDeps world) {
  world.replication = nullptr;
  world.observer = nullptr;  // it follows the shared log
  ASSIGN_OR_RETURN(const std::unique_ptr<Node> node,
                   Node::Open(options, world));
  return node->Stop();
}

}  // namespace

NodeImpl::NodeImpl(std::unique_ptr<MemberContext> member,
                   std::unique_ptr<Auth> auth, MemberStore store)
    : member_(std::move(member)),
      auth_(std::move(auth)),
      store_(std::move(store)),
      tenants_(
          TenantDeps(member_->world, store_.store.get(), *auth_, &callers_),
          member_->options.enforce_limits),
      proposals_(member_.get(), &alarms_, store_.store.get(),
                 [this](const auto& done) {
                   replicators_.Grow([this, done](const Status& grown) {
                     if (grown.ok()) expiry_.clocks()->Start();
                     done(grown);
                   });
                 }),
      watch_hub_(
          MakeWatchHub(*member_, store_.store.get(), proposals_.ids()->Next())),
      own_requests_(member_.get(), &proposals_, &alarms_, auth_.get()),
      publisher_(member_.get(), &proposals_),
      lessor_(
          member_->world.loop,
          [this](LeaseId id, auto done) {
            own_requests_.RevokeLease(id, std::move(done));
          },
          MakeCheckpointer(member_->options, &own_requests_),
          member_->options.min_lease_ttl_seconds),
      lease_requests_(member_.get(), &proposals_, &lessor_, store_.store.get()),
      version_(member_.get(), &proposals_),
      changes_(member_.get(), &proposals_),
      new_voters_(member_.get(), &proposals_, &changes_),
      peers_(member_.get()),
      machine_(member_.get(), {.store = &store_,
                               .watch_hub = watch_hub_.get(),
                               .alarms = &alarms_,
                               .lessor = &lessor_,
                               .auth = auth_->mutable_store(),
                               .compactions = &compactions_,
                               .proposals = &proposals_,
                               .peers = &peers_,
                               .version = &version_,
                               .new_voters = &new_voters_,
                               .tenants = &tenants_,
                               .expirer = expiry_.expirer(),
                               .keeper = &keeper_,
                               .callers = &callers_}),
      workers_(member_.get(), store_.store.get(), &proposals_, &own_requests_,
               expiry_.clocks()),
      replicators_(member_.get(), {.store = store_.store.get(),
                                   .auth = auth_.get(),
                                   .machine = &machine_,
                                   .proposals = &proposals_,
                                   .publisher = &publisher_,
                                   .lessor = &lessor_,
                                   .version = &version_,
                                   .peers = &peers_,
                                   .workers = &workers_,
                                   .history_support = keeper_.support()}) {}

StatusOr<std::unique_ptr<Node>> Node::Open(const NodeOptions& options,
                                           const NodeDeps& given) {
  // Check the options before anything is created or changed.
  RETURN_IF_ERROR(Auth::CheckOptions(options, given));
  const DataPaths paths(options);
  const auto space = std::make_shared<DiskSpace>(
      options, given, DiskSpace::Paths{paths.member, paths.snap, paths.wal});
  NodeDeps world = given;
  world.env = space->env();
  ASSIGN_OR_RETURN(DataDir dir, Replicators::OpenDir(options, world, [&] {
                     return FlushStandalone(options, given);
                   }));
  WarnOfNetworkFileSystem(paths, given);
  space->reserve()->SetDataBytes(dir.backend->Sizes().in_use_bytes);
  dir.wal->ShareDisk(space->reserve());
  // Auth's key files are outside the data directory, so it gets `given`, whose
  // Env does not track the store's disk space.
  ASSIGN_OR_RETURN(std::unique_ptr<Auth> auth,
                   Auth::New(dir.level, options, given));
  auto member = std::make_unique<MemberContext>(options, world, dir);
  member->space = space;
  member->files = WatchFiles(options, *dir.wal);
  ASSIGN_OR_RETURN(MemberStore store, OpenMemberStore(member.get(), &dir));
  auto node = std::make_unique<NodeImpl>(std::move(member), std::move(auth),
                                         std::move(store));
  RETURN_IF_ERROR(node->Start(std::move(dir)));
  return node;
}

Status NodeImpl::Start(DataDir dir) {
  RETURN_IF_ERROR(member_->cluster.Restore(*store_.store));
  RETURN_IF_ERROR(alarms_.Restore(*store_.store));
  RETURN_IF_ERROR(auth_->mutable_store()->Restore(*store_.store));
  machine_.AuthRestored();
  RETURN_IF_ERROR(tenants_.Restore());
  proposals_.OnNoSpace([this] { tenants_.WarnOfLargest(); });
  store_.store->AfterCompactions([this, at = store_.store->compact_revision()] {
    compactions_.Finished(at);
  });
  Wal* const wal = dir.wal.get();
  RETURN_IF_ERROR(replicators_.Start(&dir));
  expiry_.Start();
  if (dir.wal == nullptr) wal_ = wal;
  member_->space->Start(store_.store.get(), [this] {
    // With others, the log may not yet have the commit index that a snapshot
    // needs. The replicator then notifies the snapshotter later.
    if (!proposals_.capabilities().shares_log) {
      machine_.applied()->NotifySnapshotter();
    }
    workers_.TakeSnapshot();
  });
  const StatusOr<bool> caught_up = replicators_.AwaitStart();
  if (!caught_up.ok()) {
    Stop().IgnoreError();
    return caught_up.status();
  }
  if (*caught_up) expiry_.SetReplayed();
  keeper_.Start();
  // A server's health checks must fail even while nobody writes.
  const bool serves = !member_->options.checkpoint_on_stop ||
                      member_->world.transport != nullptr;
  if (serves && member_->files != nullptr) {
    member_->files->StartPolling(
        [this](const Status& lost) { member_->Fail(lost); });
  }
  // A replicator may report its term only once it has started.
  const Term term = std::max(replication().term, dir.hard_state.term);
  member_->world.logger->Info(
      "opened the data directory",
      {{"data-dir", member_->options.data_dir},
       {"member-id", HexId(member_->self.value())},
       {"cluster-id", HexId(member_->cluster_id.value())},
       {"etcd-level", member_->level.ToString()},
       {"raft-term", term.value()},
       {"revision", store_.store->revision().value()}});
  return Status::Ok();
}

void NodeImpl::ReadIndex(std::function<void(const Status&)> done) {
  if (const Status open = CheckNotReplaced(); !open.ok()) return done(open);
  if (IsCutOff(*member_, proposals_)) {
    return done(member_->damage.HaltedError(Code::kUnavailable));
  }
  if (!publisher_.holding()) {
    return proposals_.replicator()->ReadIndex(std::move(done));
  }
  publisher_.Await([this, done = std::move(done)](const Status& status) {
    if (!status.ok()) return done(status);
    if (IsCutOff(*member_, proposals_)) return ReadIndex(done);
    proposals_.replicator()->ReadIndex(done);
  });
}

void NodeImpl::Submit(etcdserverpb::InternalRaftRequest* request,
                      const WriteTerms& terms,
                      std::function<void(StatusOr<ApplyResult>)> reply) {
  if (Status open = CheckNotReplaced(); !open.ok() && !IsQuery(*request)) {
    return reply(std::move(open));
  }
  // A standby refuses all writes, with a better error.
  if (const PrefixGate* const gate = tenants_.gate();
      gate != nullptr && member_->world.source == nullptr) {
    Status reserved = ReserveSpace(gate, *request, &reply);
    if (!reserved.ok()) return reply(std::move(reserved));
  }
  if (!publisher_.holding()) {
    return SubmitPublished(request, terms, std::move(reply));
  }
  publisher_.Await(
      [this, request, terms, reply = std::move(reply)](const Status& status) {
        if (!status.ok()) return reply(status);
        SubmitPublished(request, terms, reply);
      });
}

void NodeImpl::SubmitPublished(
    etcdserverpb::InternalRaftRequest* request, const WriteTerms& terms,
    std::function<void(StatusOr<ApplyResult>)> reply) {
  // An expiry would wait for the hold.
  if (terms.passes_hold || !expiry_.Concerns(*request)) {
    return proposals_.Propose(Term(), request, std::move(reply), terms);
  }
  expiry_.Admit(request, [this, request, terms,
                          reply = std::move(reply)](const Status& status) {
    if (!status.ok()) return reply(status);
    proposals_.Propose(Term(), request, reply, terms);
  });
}

void NodeImpl::DescribeLease(
    LeaseId id, bool with_keys,
    std::function<void(StatusOr<LeaseDescription>)> reply) {
  std::vector<KeyRange> keys;
  if (with_keys) keys.push_back(Expirer::kAllKeys);
  expirer()->Await(keys, [this, id, with_keys,
                          reply = std::move(reply)](const Status& status) {
    if (!status.ok()) return reply(status);
    lease_requests_.DescribeLease(id, with_keys, reply);
  });
}

std::unique_ptr<Erasure> NodeImpl::NewErasure() {
  return std::make_unique<Erasure>(Erasure::Deps{
      .member = member_.get(),
      .store = store_.store.get(),
      .wal = wal_,
      .snapshotter = workers_.snapshotter(),
      .read_index = [this](const Erasure::Done& done) { ReadIndex(done); },
      .log_entry =
          [this](const Erasure::Done& done) { own_requests_.LogNoOp(done); },
      .blocked = [this] { ReportBlockedShrink(); }});
}

void NodeImpl::ReportBlockedShrink() {
  if (EntryObserver* const observer = member_->world.observer)
    observer->OnBlockedShrink();
}

std::vector<AlarmRecord> NodeImpl::alarms() const {
  std::vector<AlarmRecord> alarms = alarms_.List();
  member_->damage.AddOwn(&alarms);
  return alarms;
}

// A halted member reports no leader, as a partitioned one does. That ends the
// streams that require a leader, and their clients move to another member.
ReplicatorStatus NodeImpl::replication() const {
  ReplicatorStatus status = proposals_.replicator()->GetStatus();
  if (IsCutOff(*member_, proposals_)) status.leader = MemberId();
  return status;
}

snapshot::Membership NodeImpl::membership() const {
  snapshot::Membership membership = member_->cluster.membership();
  for (snapshot::MemberRecord& live : proposals_.replicator()->LiveMembers()) {
    membership.members[live.id] = std::move(live);
  }
  return membership;
}

void NodeImpl::ProposeWith(etcdserverpb::InternalRaftRequest* request,
                           const WriteTerms& terms,
                           std::function<void(StatusOr<ApplyResult>)> reply) {
  if (!request->has_txn() && !request->delete_range().prev_kv()) {
    return Submit(request, terms, std::move(reply));
  }
  Submit(request, terms,
         [request, reply = std::move(reply)](StatusOr<ApplyResult> result) {
           auto* deferred =
               result.ok() ? std::get_if<DeferredResult>(&*result) : nullptr;
           if (deferred != nullptr)
             result = Complete(*request, std::move(*deferred));
           reply(std::move(result));
         });
}

Status NodeImpl::CheckMembers() const {
  return proposals_.replicator()->CheckMembers(member_->cluster.conf_state());
}

void NodeImpl::DescribeFollowers(
    std::function<void(const std::vector<FollowerState>&)> done) {
  member_->world.loop->Post([this, done = std::move(done)] {
    std::vector<FollowerState> followers;
    for (const auto& [id, record] : member_->cluster.membership().members) {
      const std::optional<LogIndex> match = proposals_.MatchOf(id);
      if (!match.has_value()) continue;
      FollowerState follower = {.id = id, .match = *match};
      const auto said = version_.others().find(id);
      if (said != version_.others().end() && said->second.ok()) {
        follower.version = said->second->version;
      }
      followers.push_back(std::move(follower));
    }
    done(followers);
  });
}

NodeStats NodeImpl::stats() const {
  const NodeCounters& counters = member_->counters;
  Lessor::Counts leases = lessor_.counts();
  if (const LeaseKeeper* keeper = proposals_.replicator()->lease_keeper()) {
    leases.renewed = keeper->renewed();
    leases.expired = keeper->expired();
  }
  constexpr auto kRelaxed = std::memory_order_relaxed;
  return {.store = store_.store->stats(),
          .log_bytes = counters.log_bytes.load(kRelaxed),
          .log_sync = counters.log_sync.Read(),
          .snap_save = counters.snap_save.Read(),
          .snap_encode = counters.snap_encode.Read(),
          .snap_write = counters.snap_write.Read(),
          // Without elections, this member has become the leader once.
          .leader_changes = proposals_.elects_leader()
                                ? counters.leader_changes.load(kRelaxed)
                                : 1,
          .proposals_pending = replication().pending,
          .proposals_failed = counters.proposals_failed.load(kRelaxed),
          .slow_applies = machine_.slow_log().slow_applies(),
          .quota_bytes = proposals_.quota().bytes(),
          .clock_skew = expiry_.clocks()->skew(),
          .late_heartbeats = counters.late_heartbeats,
          .reads_refused = counters.reads_refused,
          .reads_timed_out = counters.reads_timed_out,
          .promotions = counters.promotions,
          .promotions_refused = counters.promotions_refused.Read(),
          .installing = counters.installing,
          .received_save = counters.received_save.Read(),
          .received_sync = counters.received_sync.Read(),
          .leases_granted = counters.leases_granted.load(kRelaxed),
          .leases_revoked = counters.leases_revoked.load(kRelaxed),
          .leases_renewed = leases.renewed,
          .leases_expired = leases.expired,
          .lease_ttl = counters.lease_ttl.Read(),
          .avoids_leadership = member_->options.avoid_leadership};
}

Status NodeImpl::Stop() {
  FileWatch* const files = member_->files.get();
  if (files != nullptr) files->StopPolling();
  keeper_.Stop();
  expiry_.Stop();
  member_->space->Stop();
  replicators_.Stop();
  // By now any proposal of these workers is refused. They use the store, so
  // they stop before it is closed.
  workers_.StopCompactor();
  lessor_.Stop();
  workers_.StopSnapshotter();
  tenants_.Stop();
  replicators_.PrepareCheckpoint();
  Status closed = store_.store->Close();
  if (closed.ok()) replicators_.Checkpoint();
  Status synced = replicators_.SyncLastWrites();
  RETURN_IF_ERROR(closed);
  RETURN_IF_ERROR(synced);
  return files != nullptr ? files->Check() : Status::Ok();
}

}  // namespace strata::node
