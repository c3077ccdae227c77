#include "node/replicators.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <future>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/format.h"
#include "base/loop/combining_loop.h"
#include "base/loop/run_and_wait.h"
#include "engine/store/lease_table.h"
#include "node/auth/simple_tokens.h"
#include "node/cluster/members/event_log.h"
#include "node/common/errors.h"
#include "node/common/layout.h"
#include "node/directory/opening.h"
#include "node/replication/incoming_database.h"
#include "node/replication/local_replicator.h"
#include "node/replication/raft_replicator.h"
#include "node/replication/shared/shared_dir.h"
#include "node/replication/shared/shared_replicator.h"
#include "node/replication/standby/standby_dir.h"
#include "node/replication/standby/standby_replicator.h"
#include "node/state/command.h"
#include "node/state/log_place.h"

namespace strata::node {
namespace {

// Extra time that every lease gets when its clock restarts, because its client
// could not renew it during the outage. Equals etcd's default election timeout.
constexpr Duration kLeaseExtension = std::chrono::seconds(1);
constexpr Duration kLoginCheckInterval = std::chrono::milliseconds(500);
// To read this much of the log takes about as long as a checkpoint does.
constexpr uint64_t kCheckpointBytes = 256 << 10;
// A smaller log is not worth the sync and the commit that removing it takes.
constexpr uint64_t kKeptLogBytes = 4 << 20;

// A lower bound on how much of the log was read to open `dir`.
uint64_t EntryBytes(const DataDir& dir) {
  uint64_t bytes = 0;
  for (const raft::Entry& entry : dir.entries) bytes += entry.data.size();
  return bytes;
}

// Whether a crash came between the commit of a sorted load's piece and the
// entry that records it.
bool EndsInLoad(const DataDir& dir, Revision revision) {
  Outline last;
  if (dir.entries.empty() || !DecodeOutline(dir.entries.back(), &last).ok())
    return false;
  const auto* const request =
      std::get_if<etcdserverpb::InternalRaftRequest>(&last.command);
  return request != nullptr && IsLoadRequest(*request) &&
         Revision(request->header().known_revision()) < revision;
}

// Fails if the backend does not support a cluster of several members.
Status CheckBackend(const NodeOptions& options) {
  if (options.backend == BackendKind::kBtree) return Status::Ok();
  return UnimplementedError(
      Format("cluster members require the btree backend: --backend {} is for a "
             "single node only",
             engine::BackendName(options.backend)));
}

std::optional<Origin> ForkOf(const NodeOptions& options, const DataDir& dir) {
  if (!options.force_new_cluster) return std::nullopt;
  return options.clone || dir.moved ? Origin::kCloned : Origin::kForced;
}

// Whether the member logs marks, the entries that identify each term in its
// lineage. Only peers and archives compare lineages, but the use of
// --force-new-cluster must be recorded even without them.
bool NeedsMarks(const MemberContext& member) {
  return member.world.transport != nullptr ||
         member.world.observer != nullptr || member.options.force_new_cluster;
}

// A member that has had an archive must keep its epochs
// (node/cluster/lineage/). After a crash, the archive may have entries beyond
// the member's bookmark, which records how far it has uploaded. Once the log is
// trimmed, only their epoch proves that those entries came from this store.
bool HasHadArchive(const MemberContext& member) {
  return member.world.env->Exists(
      layout::InMember(member.options.data_dir, layout::kArchiveBookmark));
}

}  // namespace

Replicators::Replicators(MemberContext* member, const Parts& parts)
    : member_(member), parts_(parts) {}

Replicators::~Replicators() = default;

StatusOr<DataDir> Replicators::OpenDir(
    const NodeOptions& options, const NodeDeps& world,
    const std::function<Status()>& flush_standalone) {
  if (world.source != nullptr) return OpenStandbyDir(options, world);
  if (world.replication == nullptr) return OpenDataDir(options, world);
  return OpenSharedDir(options, world, flush_standalone);
}

StatusOr<bool> Replicators::AwaitStart() {
  return shared_ == nullptr ? false : shared_->CatchUp();
}

Status Replicators::Start(DataDir* dir) {
  if (member_->world.source != nullptr) return StartStandby(*dir);
  if (member_->world.replication != nullptr) return StartShared(dir);
  HashLogins(member_->world.observer != nullptr);
  if (NeedsMarks(*member_)) {
    member_->history.Enable();
  } else if (dir->alone && HasHadArchive(*member_)) {
    member_->history.EnablePassively();
  }
  RETURN_IF_ERROR(parts_.machine->applied()->LoadHistory(*dir));
  parts_.workers->guard()->Start(*dir);
  return dir->alone ? StartAlone(dir) : StartMember(dir);
}

void Replicators::HashLogins(bool on) const {
  auto* const tokens = dynamic_cast<SimpleTokens*>(parts_.auth->tokens());
  if (tokens != nullptr) tokens->HashLogins(on);
}

// Whoever reads an archive must find no valid token in it. But etcd accepts a
// token only if the log has it. The releases that keep history also know hashed
// logins.
void Replicators::HashLoginsWithoutEtcd() {
  if (parts_.auth->store().enabled()) {
    parts_.history_support->Check([this](const Status& all) {
      // The keeper stops it while logins are still logged.
      if (all.reason() != Reason::kStopped) HashLogins(all.ok());
    });
  }
  member_->timers.After(kLoginCheckInterval,
                        [this] { HashLoginsWithoutEtcd(); });
}

void Replicators::Use(Replicator* replicator) {
  parts_.proposals->NotePlace();
  parts_.proposals->Start(replicator);
  member_->log = replicator;
}

// Whether this is an embedded store that keeps its log only for recovery.
bool Replicators::HasPrivateLog() const {
  return member_->options.checkpoint_on_stop &&
         member_->options.max_wals == 1 &&
         member_->world.transport == nullptr &&
         member_->world.observer == nullptr;
}

// After a crash in a burst, the members and the term come from the database, so
// it must have an entry that this process has written after its opening.
void Replicators::AllowBursts(LogIndex opened) {
  const NodeOptions& options = member_->options;
  // The processes of a shared store take over each other's log.
  if (!HasPrivateLog() || member_->world.apply_hook != nullptr ||
      options.durability.mode != DurabilityMode::kNone ||
      options.backend != BackendKind::kBtree) {
    return;
  }
  local_->AllowBursts([store = parts_.store, opened] {
    if (store->flushed() > opened) return true;
    store->Flush([](const Status&) {});
    return false;
  });
}

Status Replicators::SyncLastWrites() {
  return local_ == nullptr ? Status::Ok() : local_->EndBurst();
}

// Without an opening, a program that only reads commits nothing. But the
// database is known to be durable only after a commit, so there must be no
// reason to take a raft snapshot before the first write.
bool Replicators::MayDeferOpening(const DataDir& dir) const {
  const Wal::Stats log = dir.wal->GetStats();
  return HasPrivateLog() && !member_->history.NeedsOpening() &&
         dir.applied == dir.last_index &&
         member_->cluster.snapshots_wanted() == 0 &&
         log.last_segment_bytes <= kCheckpointBytes &&
         (log.segments == 1 || dir.snapshot_index == dir.last_index) &&
         dir.wal->TotalBytes() <= kKeptLogBytes;
}

// A member that is alone has decided everything in its log, so all of it is
// applied here.
Status Replicators::StartAlone(DataDir* dir) {
  checkpoint_overdue_ = HasPrivateLog() && EntryBytes(*dir) > kCheckpointBytes;
  AppliedPosition* const applied = parts_.machine->applied();
  RETURN_IF_ERROR(applied->Replay(*dir, parts_.machine->applier()));
  Opening opening(member_->options, *dir, member_->cluster.membership(),
                  parts_.proposals->ids());
  opening.SetMark(member_->history.NewMark(opening.term(), dir->last_index + 1,
                                           ForkOf(member_->options, *dir),
                                           member_->world.loop->WallNow()));
  for (auto& request : parts_.version->DecideAlone())
    opening.Add(std::move(request), parts_.proposals->ids()->Next());
  const Revision revision = parts_.store->revision();
  if (EndsInLoad(*dir, revision))
    opening.Add(LoadRequest({dir->last_index, revision}), /*id=*/0);
  // The log of a restore says nothing of its revisions.
  if (dir->last_term == Term(1) && revision > Revision(1))
    opening.Add(PlaceRequest(revision), parts_.proposals->ids()->Next());
  if (MayDeferOpening(*dir)) opening.Defer();
  RETURN_IF_ERROR(opening.WriteTo(dir->wal.get(), member_->world.logger));
  if (member_->options.force_new_cluster && opening.entries().empty()) {
    return ResourceExhaustedError(
        "cannot force a new cluster: the disk is full; free some space and try "
        "again");
  }
  // If the disk is too full to log the start of a new term, the last term
  // continues. Should this directory be a copy, its writes could then be
  // mistaken for those that the original has archived in that term. Clearing
  // the checksum prevents that, because the next start then trusts none of the
  // stored epochs.
  if (opening.entries().empty() && !NeedsMarks(*member_) &&
      member_->history.NeedsOpening()) {
    parts_.store->SetChecksum(0);
  }
  LogLeaderChange(*member_, MemberId(), member_->self, opening.term());
  const std::string version = member_->cluster.membership().cluster_version;
  for (const raft::Entry& entry : opening.entries()) {
    RETURN_IF_ERROR(applied->ReplayEntry(entry, parts_.machine->applier()));
  }
  LogVersionChange(*member_, version);
  const LogPosition position{.term = opening.term(),
                             .last_index = opening.last_index()};
  wal_ = dir->wal.get();
  local_ = std::make_unique<LocalReplicator>(
      member_->self, position, std::move(dir->wal), member_->options.max_wals,
      member_->options.durability, parts_.machine, member_->world.loop,
      member_->world.logger, &member_->counters);
  AllowBursts(position.last_index);
  Use(local_.get());
  applied->Advance(position.last_index,
                   opening.entries().empty() ? dir->last_term : position.term);
  RETURN_IF_ERROR(applied->RepairMembersTable());
  parts_.machine->ResetObserver();
  parts_.workers->Start(dir->snapshot_index, applied);
  if (member_->cluster.snapshots_wanted() > 0) {
    member_->world.loop->Post([applied] { applied->NotifySnapshotter(); });
  }
  parts_.lessor->Promote(parts_.store->leases().List(), kLeaseExtension);
  return Status::Ok();
}

// With raft, only the entries that the store has are known to be committed.
// Raft delivers the rest once they are.
Status Replicators::StartMember(DataDir* dir) {
  RETURN_IF_ERROR(CheckBackend(member_->options));
  const LogIndex applied = dir->applied;
  RETURN_IF_ERROR(parts_.machine->applied()->ReplayMembers(*dir, applied));
  parts_.peers->Start();
  RETURN_IF_ERROR(parts_.machine->applied()->RepairMembersTable());
  parts_.machine->ResetObserver();
  MakeRaft({.start = {.hard_state = dir->hard_state,
                      .applied = applied,
                      .conf_state = member_->cluster.conf_state(),
                      .had_torn_end = dir->had_torn_end},
            .log_before = dir->snapshot_index,
            .log_before_term = dir->snapshot_term,
            .entries = std::move(dir->entries)},
           std::move(dir->wal));
  Use(raft_.get());
  parts_.workers->Start(dir->snapshot_index, parts_.machine->applied());
  parts_.workers->MakeChecker();
  parts_.publisher->HoldRequests();
  // What is committed is applied on the loop, soon and not before this returns.
  member_->world.loop->Post([this] {
    raft_->replica()->Start();
    parts_.publisher->Publish();
    parts_.version->Watch();
    parts_.workers->StartChecker();
  });
  return Status::Ok();
}

// Of the workers, the plug-in's log needs only the compactor: it has no raft
// snapshots, and no peers to compare hashes with.
Status Replicators::StartShared(DataDir* dir) {
  shared_lock_ = std::move(dir->shared_lock);
  HashLogins(true);
  parts_.machine->applied()->Advance(dir->applied, kSharedTerm);
  ASSIGN_OR_RETURN(
      shared_,
      SharedReplicator::New(
          {.options = &member_->options,
           .world = &member_->world,
           .self = member_->self,
           .level = member_->level,
           .store = parts_.store,
           .machine = parts_.machine,
           .counters = &member_->counters,
           .wall_now = [member = member_] { return member->wall.WallNow(); },
           .name_root =
               [auth = parts_.auth](auto* request) { auth->NameRoot(request); },
           .set_leader_duties =
               [member = member_](bool on) {
                 member->reign = on ? kSharedTerm.value() : 0;
               },
           .wake_watchers =
               [machine = parts_.machine] { machine->WakeWatchers(); }}));
  Use(shared_.get());
  parts_.machine->ResetObserver();
  parts_.workers->StartCompactor();
  shared_->Start();
  return Status::Ok();
}

// A standby needs no workers either: compactions arrive as entries.
Status Replicators::StartStandby(const DataDir& dir) {
  MemberMachine* const machine = parts_.machine;
  machine->applied()->Advance(dir.applied, dir.last_term);
  standby_ = std::make_unique<StandbyReplicator>(StandbyReplicator::Deps{
      .options = &member_->options,
      .world = &member_->world,
      .self = member_->self,
      .term = dir.last_term,
      .store = parts_.store,
      .cluster = &member_->cluster,
      .machine = machine,
      .query = [this, machine](const auto& request) {
        StatusOr<ApplyResult> result = machine->applier()->Query(request);
        if (request.has_alarm()) member_->damage.Applied(request, &result);
        return result;
      }});
  Use(standby_.get());
  standby_->Start();
  return Status::Ok();
}

void Replicators::MakeRaft(raft::ReplicaOptions options,
                           std::unique_ptr<Wal> wal) {
  const NodeOptions& given = member_->options;
  const NodeDeps& world = member_->world;
  options.self = member_->self;
  options.heartbeat_interval = given.heartbeat_interval;
  options.election_timeout = given.election_timeout;
  options.pre_vote = given.pre_vote;
  options.avoid_leadership = given.avoid_leadership;
  options.election_tick_advance = given.initial_election_tick_advance;
  options.random_seed = parts_.proposals->ids()->Next() ^ world.random_seed;
  options.incoming = StoreDatabaseWith(given.compression, world.env);
  options.max_wals = given.max_wals;
  options.max_log_bytes = given.max_log_bytes;
  options.snap_directory = DataPaths(given).snap;
  options.conf_state_in_log = member_->level.StoresConfState();
  raft_ = std::make_unique<RaftReplicator>(
      std::move(options),
      raft::ReplicaDeps{.env = world.env,
                        .loop = world.loop,
                        .log = world.log,
                        .transport = world.transport,
                        .logger = world.logger,
                        .heartbeats = world.heartbeats,
                        .guard = parts_.workers->guard()},
      &member_->counters, member_->space.get(), std::move(wal), parts_.machine);
  if (world.observer != nullptr) {
    world.loop->Post([this] { HashLoginsWithoutEtcd(); });
  }
}

void Replicators::Grow(std::function<void(const Status&)> done) {
  if (parts_.proposals->capabilities().changes_members)
    return done(Status::Ok());
  if (const Status status = member_->CheckTransport(); !status.ok()) {
    return done(status);
  }
  member_->world.loop->Post(
      [this, done = std::move(done)] { done(GrowNow()); });
}

// The log of a single-node cluster is a raft log, and raft continues where it
// ends. No other member has a vote yet, so this member leads as soon as its own
// vote is on the disk.
Status Replicators::GrowNow() {
  if (raft_ != nullptr) return Status::Ok();
  if (growth_refused_) return errors::Stopped();
  RETURN_IF_ERROR(CheckBackend(member_->options));
  RETURN_IF_ERROR(
      local_->HandOver([this](std::unique_ptr<Wal> wal, LogPosition at) {
        raft::ReplicaOptions options;
        options.start = {.hard_state = {.term = at.term,
                                        .vote = member_->self,
                                        .commit = at.last_index},
                         .applied = at.last_index,
                         .conf_state = member_->cluster.conf_state()};
        options.log_before = at.last_index;
        options.log_before_term = at.term;
        MakeRaft(std::move(options), std::move(wal));
        return raft_.get();
      }));
  Use(raft_.get());
  member_->world.logger->Info(
      "switched to raft replication; members can now be added");
  parts_.machine->duties()->KeepLeases();
  parts_.workers->MakeChecker();
  raft_->replica()->Start();
  parts_.version->Watch();
  parts_.workers->StartChecker();
  return Status::Ok();
}

void Replicators::Stop() {
  if (member_->world.transport != nullptr) {
    RunAndWait(member_->world.loop, [this] { growth_refused_ = true; });
  }
  if (raft_ != nullptr) {
    HandOver();
    RunAndWait(member_->world.loop, [this] {
      member_->timers.Stop();
      parts_.publisher->Release();
    });
    parts_.workers->StopChecker();
  }
  parts_.proposals->replicator()->Stop();
  if (raft_ != nullptr) parts_.workers->guard()->Stop();
  if (shared_ != nullptr || standby_ != nullptr) {
    RunAndWait(member_->world.loop, [this] { member_->timers.Stop(); });
  }
}

void Replicators::PrepareCheckpoint() {
  if (local_ == nullptr || !HasPrivateLog() || member_->damage.halted()) return;
  // The flusher may still sync the log on the loop.
  const auto prepare = [this] {
    checkpoint_prepared_ = wal_->TotalBytes() > kKeptLogBytes &&
                           local_->StartSegment(parts_.store->revision()).ok();
  };
  // Avoids starting the loop's thread.
  auto* const loop = dynamic_cast<CombiningLoop*>(member_->world.loop);
  if (loop == nullptr || !loop->RunIfIdle(prepare)) {
    RunAndWait(member_->world.loop, prepare);
  }
}

// Nothing runs on the loop any more, so this thread may use the log.
void Replicators::Checkpoint() {
  if (!member_->options.checkpoint_on_stop) return;
  if (local_ == nullptr || raft_ != nullptr) return;
  if (!checkpoint_prepared_ && !checkpoint_overdue_ &&
      wal_->GetStats().last_segment_bytes <= kCheckpointBytes) {
    return;
  }
  // Damage may have kept the last entries from being applied.
  if (parts_.store->flushed() != local_->GetStatus().last_index) return;
  parts_.machine->applied()->NotifySnapshotter();
  parts_.workers->TakeLastSnapshot(checkpoint_prepared_ ? nullptr : wal_);
}

void Replicators::HandOver() {
  MemberId to;
  RunAndWait(member_->world.loop,
             [&] { to = raft_->replica()->BestSuccessor(/*stopping=*/true); });
  if (to == MemberId()) return;
  const auto moved = std::make_shared<std::promise<Status>>();
  raft_->MoveLeader(
      to, [moved](const Status& status) { moved->set_value(status); });
  moved->get_future().wait_for(member_->options.election_timeout);
}

// Whatever follows the log, now or later, needs every record there: other
// members, the processes of a shared store, and an archive. The history is
// tracked as long as a store may return to its archive.
bool Replicators::TakesLoads() const {
  return HasPrivateLog() && local_ != nullptr && raft_ == nullptr &&
         member_->world.apply_hook == nullptr && !member_->history.enabled() &&
         member_->options.backend == BackendKind::kBtree;
}

std::optional<StatusOr<Revision>> Replicators::Load(
    const engine::SortedPuts& puts, std::string_view by,
    const std::function<void(const std::function<void()>&)>& on_loop) {
  std::optional<StatusOr<Revision>> result;
  if (!TakesLoads()) return result;
  engine::Store* const store = parts_.store;
  const auto load = [&](const engine::Store::IngestPuts& ingest) {
    MemberMachine* const machine = parts_.machine;
    if (machine->IsHalted() || !machine->applier()->AdmitsAll()) return;
    const auto space = parts_.proposals->TryAdmit(puts);
    if (!space.has_value()) return;
    const Revision before = store->revision();
    const engine::Stamp stamp = {
        .micros = engine::Stamp::MicrosOf(member_->wall.WallNow()), .by = by};
    StatusOr<Revision> after =
        local_->CommitUnlogged(before, [&](LogIndex index, Term term) {
          return ingest(puts, stamp, index, term);
        });
    if (!after.ok() || *after > before) result = std::move(after);
  };
  // The background work may wait for the loop, so it must be paused first.
  store->Ingest([&](const engine::Store::IngestPuts& ingest) {
    on_loop([&] { load(ingest); });
  });
  return result;
}

}  // namespace strata::node
