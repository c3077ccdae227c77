// The start and the stop of a member, and what it does with committed entries.

#include "raft/group/member.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/host/threads.h"
#include "base/loop/run_and_wait.h"
#include "base/posix/file_watch.h"
#include "base/random.h"
#include "raft/group/request.h"
#include "raft/log_storage.h"

namespace strata::raft {
namespace {

constexpr int kHeartbeatsPerElection = 10;
// The only founder of a group waits this long before it founds one in a new
// directory, because it may have lost the directory of an earlier group. The
// members of that group dial it twice a second, and so stop it before it can
// commit anything.
constexpr Duration kSoleFounderWaits = std::chrono::seconds(1);

Snapshot AsSnapshot(const snapshot::RaftSnapshot& file) {
  return {file.data, {file.conf_state, file.index, file.term}};
}

uint64_t CountLogged(const std::vector<Entry>& entries) {
  uint64_t commands = 0;
  for (const Entry& entry : entries) {
    const std::optional<Envelope> envelope = Envelope::Decode(entry.data);
    if (entry.type == EntryType::kNormal && envelope &&
        envelope->kind == Envelope::Kind::kCommands &&
        envelope->term == entry.term) {
      commands += CountCommands(envelope->payload);
    }
  }
  return commands;
}

Status MachineIsAhead(uint64_t command, const std::string& directory) {
  return FailedPreconditionError(
      Format("the state machine has applied command {}, but the log in {} ends "
             "before it; the two do not belong together",
             command, directory));
}

Status CheckChange(const Roster& roster, const SeatChange& change) {
  if (change.kind != SeatChange::Kind::kFound &&
      change.version != roster.version())
    return {Code::kAborted, "the members have changed meanwhile"};
  return roster.Check(change);
}

// The roles that the members have once all of `entries` are committed.
Roster RosterAfter(Roster roster, const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) {
    if (entry.type == EntryType::kNormal) continue;
    const StatusOr<ConfChange> conf = DecodeConfChange(entry.data);
    const auto change =
        conf.ok() ? SeatChange::Decode(conf->context) : conf.status();
    if (!change.ok()) continue;
    // A promotion is proposed only for a member that has claimed its seat.
    roster.Claim(IdOfName(change->name), /*incarnation=*/1);
    if (CheckChange(roster, *change).ok()) roster.Apply(*change);
  }
  return roster;
}

// With these options, the loss of the directory would found a second group.
Status CheckListsOthers(const RaftGroupOptions& options, const Roster& roster) {
  if (options.join || options.peers.size() > 1 ||
      !roster.Find(IdOfName(options.name)).is_member()) {
    return Status::Ok();
  }
  for (const auto& [id, seat] : roster.seats()) {
    if (seat.role != Seat::Role::kVoter || seat.name == options.name) continue;
    return FailedPreconditionError(
        Format("`peers` names only this member, but its group also has \"{}\". "
               "If it lost its directory, it would found a second group; list "
               "the other members in `peers`, or set `join`",
               Printable(seat.name)));
  }
  return Status::Ok();
}

Status MemberWasRemoved() {
  return FailedPreconditionError("this member was removed from its group")
      .WithReason(Reason::kMemberRemoved);
}

}  // namespace

std::string GroupMember::UrlOf(const RaftGroupOptions& options,
                               const std::string& address) {
  return (options.cert_file.empty() ? "http://" : "https://") + address;
}

Status GroupMember::AdviseToReplace(const Status& status) {
  return status.WithMessage(
      Format("{}. If this member's directory is damaged or an old copy, do not "
             "start it again; remove the member from its group, and add one "
             "with a new name and an empty directory",
             status.message()));
}

GroupMember::GroupMember(GroupDirectory dir, const RaftGroupOptions& options,
                         StateMachine* machine, const World& world)
    : options_(options),
      world_(world),
      self_(IdOfName(options.name)),
      origin_(Random(~world.random_seed).Next() | 1),
      dir_(std::move(dir)),
      gate_(dir_.identity, options,
            {.found =
                 [this](uint64_t group) {
                   world_.loop->Post([this, group] { EnterGroup(group); });
                 },
             .rejected = [this](const Status& status) { Fail(status); }}),
      applier_(world.apply, machine,
               {.has_room = [this] { replica_->Resume(); },
                .answering =
                    [this](const Commands& commands) {
                      Release(commands.counted, commands.counted_bytes);
                    },
                .failed = [this](const Status& status) { Fail(status); },
                .abandoned =
                    [this] {
                      return Explain(EtcdError(Reason::kStopped),
                                     /*may_take_effect=*/true);
                    }}),
      snapshots_({.env = options.env,
                  .logger = options.logger,
                  .loop = world.loop,
                  .saver = world.saver,
                  .applier = &applier_,
                  .counters = &counters_,
                  .directory = dir_.SnapPath()},
                 AsSnapshot(dir_.snapshot)),
      index_(dir_.snapshot.index),
      term_(dir_.snapshot.term) {}

GroupMember::~GroupMember() { world_.transport->SetHandshake(nullptr); }

StatusOr<std::unique_ptr<GroupMember>> GroupMember::Open(
    const std::string& directory, const RaftGroupOptions& options,
    StateMachine* machine, const World& world) {
  const uint64_t incarnation = Random(world.random_seed).Next() | 1;
  ASSIGN_OR_RETURN(
      GroupDirectory dir,
      GroupDirectory::Open(directory, options, incarnation, world.background));
  std::unique_ptr<GroupMember> member(
      new GroupMember(std::move(dir), options, machine, world));
  RETURN_IF_ERROR(member->Recover());
  return member;
}

Status GroupMember::Recover() {
  const Snapshot snapshot = AsSnapshot(dir_.snapshot);
  ASSIGN_OR_RETURN(roster_, RosterIn(snapshot));
  RETURN_IF_ERROR(
      CheckListsOthers(options_, RosterAfter(roster_, dir_.log.entries)));
  gate_.SetRoster(roster_);
  commands_ = CommandsIn(snapshot);
  RETURN_IF_ERROR(FaultDomain::RunCallback(
      [&] { durable_commands_ = applier_.machine()->DurableIndex(); }));
  if (durable_commands_ > commands_ + CountLogged(dir_.log.entries))
    return MachineIsAhead(durable_commands_, dir_.path);
  applier_.set_applied(durable_commands_);
  if (durable_commands_ < commands_)
    RETURN_IF_ERROR(snapshots_.Restore(snapshot));
  // Only unfinished files are removed, and a snapshot newer than the restored
  // one is kept. The log may record that snapshot although a crash lost the
  // commit index that covers it. The record becomes valid again once that index
  // is committed.
  RETURN_IF_ERROR(RemoveUnfinished(options_.env, dir_.SnapPath()));

  files_ = dir_.wal->files();
  replica_.emplace(TakeReplicaOptions(),
                   ReplicaDeps{.env = options_.env,
                               .loop = world_.loop,
                               .log = world_.log,
                               .transport = world_.transport,
                               .logger = options_.logger,
                               .counters = &counters_,
                               .guard = &filter_},
                   std::move(dir_.wal), static_cast<Machine*>(this));
  snapshots_.Attach(&*replica_);
  world_.transport->SetHandshake(&gate_);
  return Status::Ok();
}

ReplicaOptions GroupMember::TakeReplicaOptions() {
  constexpr uint64_t kLogBytesInMemory = 64 << 20;
  // Three proposals make a full batch: two entries that are full of commands,
  // and one that is still being filled.
  constexpr size_t kFullBatch = 3;
  return {
      .self = self_,
      .start = {.hard_state = dir_.log.hard_state,
                .applied = index_,
                .conf_state = roster_.conf_state(),
                .had_torn_end = dir_.log.ends_at_cut},
      .log_before = index_,
      .log_before_term = term_,
      .entries = std::move(dir_.log.entries),
      .max_log_bytes = kLogBytesInMemory,
      .heartbeat_interval = options_.election_timeout / kHeartbeatsPerElection,
      .election_timeout = options_.election_timeout,
      .random_seed = origin_,
      .max_wals = 1,
      .snap_directory = dir_.SnapPath(),
      .incoming = GroupSnapshots::Incoming(),
      .full_batch = kFullBatch,
      .request_timeout = options_.request_timeout,
      .times_out_behind_machine = false,
      .syncs_idle_commit = true};
}

void GroupMember::Start() {
  files_->StartPolling([this](const Status& lost) { Fail(lost); });
  world_.loop->Post([this] {
    for (const auto& [name, address] : options_.peers) Dial(name, address);
    FollowRoster();
    const uint64_t group = gate_.GroupIfAlone();
    if (group == 0) return replica_->Start();
    Later(kSoleFounderWaits, [this, group] {
      EnterGroup(group);
      if (!has_failed_) replica_->Start();
    });
  });
}

void GroupMember::Dial(const std::string& name, const std::string& address) {
  if (name == options_.name || has_failed_) return;
  dialed_.insert(IdOfName(name));
  world_.transport->SetPeer(IdOfName(name), {UrlOf(options_, address)});
}

void GroupMember::EnterGroup(uint64_t group) {
  if (has_failed_) return;
  if (const Status saved = dir_.SaveGroup(group); !saved.ok())
    return Fail(saved);
  gate_.Enter(group);
  ClaimSeat();
}

void GroupMember::HandOver(const std::function<void()>& done) {
  world_.loop->Post([this, done] {
    const MemberId to = replica_->BestSuccessor(/*stopping=*/true);
    if (to == MemberId() || has_failed_) return done();
    replica_->MoveLeader(to, [done](const Status&) { done(); });
  });
}

// Waits for the loops one after another, because a task on each may still post
// a last task to the next.
void GroupMember::Stop() {
  files_->StopPolling();
  SetError(UnavailableError("it was stopped").WithReason(Reason::kStopped));
  has_failed_ = true;
  applier_.Halt();
  snapshots_.Cancel();
  while (entering_ > 0) SleepFor(std::chrono::milliseconds(1));
  replica_->Stop();
  world_.loop->Post([this] { RunRetries(); });
  for (Loop* const loop :
       {world_.apply, world_.saver, world_.loop, world_.apply}) {
    RunAndWait(loop, [] {});
  }
}

bool GroupMember::SetError(const Status& status) {
  const MutexLock lock(&mutex_);
  if (!error_.ok()) return false;
  error_ = status;
  has_error_ = true;
  return true;
}

Status GroupMember::error() const {
  if (!has_error_) return Status::Ok();
  const MutexLock lock(&mutex_);
  return error_;
}

// Any thread.
void GroupMember::Fail(const Status& status) {
  const bool has_lost_entries = status.reason() == Reason::kLogContradicted &&
                                !IsLeaderLacksEntry(status);
  SetError(has_lost_entries ? AdviseToReplace(status) : status);
  applier_.Halt();
  if (has_failed_.exchange(true)) return;
  options_.logger->Error("the member of a Raft group has stopped",
                         {{"name", options_.name}, {"error", error()}});
  snapshots_.Cancel();
  gate_.Close();
  replica_->Fail(status);
  world_.loop->Post([this] {
    // Disconnect, because the peers would count this member as running while it
    // has an open stream to them.
    for (const MemberId peer : dialed_) world_.transport->RemovePeer(peer);
    ReportLeader();
    RunRetries();
  });
}

// The member refuses requests immediately, but stops only later: a removed
// leader still has to commit one entry, and name its successor.
void GroupMember::Removed() {
  if (!SetError(MemberWasRemoved())) return;
  Later(2 * options_.election_timeout, [this] { Fail(MemberWasRemoved()); });
}

void GroupMember::Later(Duration delay, std::function<void()> task) {
  world_.loop->After(delay, [this, task = std::move(task)] {
    if (!has_failed_) task();
  });
}

void GroupMember::Apply(std::span<const CommittedEntry> entries) {
  Applier::Batch batch;
  for (const CommittedEntry& committed : entries) {
    bytes_since_snapshot_ += EntryBytes(*committed.entry);
    ApplyEntry(committed, &batch);
  }
  index_ = entries.back().index;
  // When a new term begins, the proposals that the previous leader has lost are
  // set aside ("parked"). Resume submits them again.
  if (std::exchange(term_, entries.back().term) != term_) replica_->Resume();
  if (!batch.empty()) applier_.Apply(std::move(batch));
  if (bytes_since_snapshot_ >= options_.snapshot_bytes &&
      !snapshots_.is_taking() && commands_ >= durable_commands_) {
    bytes_since_snapshot_ = 0;
    snapshots_.Take(State());
  }
}

void GroupMember::ApplyEntry(const CommittedEntry& committed,
                             Applier::Batch* batch) {
  if (committed.entry->data.empty()) return;  // a new leader's no-op entry
  const std::optional<Envelope> envelope =
      Envelope::Decode(committed.entry->data);
  if (!envelope) {
    return Fail(UnimplementedError(Format(
        "entry {} is from a later version of Strata; upgrade this member",
        committed.index)));
  }
  // Skip an entry that was logged in another term than it was submitted in. Its
  // proposer considers it lost and may have submitted it again, so applying it
  // could run its commands twice.
  if (envelope->term != committed.term) return;
  std::unique_ptr<Proposal> taken;
  Proposal* proposal = committed.proposal;
  if (proposal == nullptr && envelope->origin == origin_) {
    taken = replica_->Take(envelope->id);
    proposal = taken.get();
  }
  if (envelope->kind == Envelope::Kind::kClaim) {
    for (std::string_view claims = envelope->payload; claims.size() >= 16;
         claims.remove_prefix(16)) {
      roster_.Claim(MemberId(LoadLittle64(claims.data())),
                    LoadLittle64(claims.data() + 8));
    }
    FollowRoster();
    return;
  }
  const uint64_t count = CountCommands(envelope->payload);
  std::shared_ptr<Commands> own;
  if (proposal != nullptr) {
    own = static_cast<Request*>(proposal)->commands;
    // The applier calls one callback for each command that it applies. So it
    // must not skip any of these commands, and the two counts must match.
    if (commands_ < durable_commands_ || count != own->callbacks.size()) {
      Fail(commands_ < durable_commands_
               ? MachineIsAhead(durable_commands_, dir_.path)
               : DataLossError("the leader has changed a proposed entry"));
      return proposal->Fail(error());
    }
  }
  batch->push_back({.first_index = commands_ + 1,
                    .payload = std::string(envelope->payload),
                    .own = std::move(own)});
  commands_ += count;
}

Status GroupMember::CheckConfChange(const Entry& entry) {
  ASSIGN_OR_RETURN(const ConfChange conf, DecodeConfChange(entry.data));
  ASSIGN_OR_RETURN(const SeatChange change, SeatChange::Decode(conf.context));
  return CheckChange(roster_, change);
}

void GroupMember::ApplyConfChange(const Entry& entry, const Status& admitted) {
  index_ = entry.index;
  term_ = entry.term;

  const StatusOr<ConfChange> conf = DecodeConfChange(entry.data);
  const auto change =
      conf.ok() ? SeatChange::Decode(conf->context) : conf.status();
  if (!change.ok()) return Fail(change.status());
  if (admitted.ok()) {
    roster_.Apply(*change);
    FollowRoster();
  }
  if (change->proposer != origin_) return;
  const std::unique_ptr<Proposal> taken = replica_->Take(conf->id);
  if (taken == nullptr) return;
  const RaftGroup::Applied& done =
      static_cast<Request&>(*taken).commands->callbacks.front();
  admitted.ok() ? done(std::string()) : done(admitted);
}

void GroupMember::FollowRoster() {
  gate_.SetRoster(roster_);
  for (const auto& [id, seat] : roster_.seats()) {
    if (seat.is_member()) {
      Dial(seat.name, seat.address);
    } else if (dialed_.erase(id) > 0) {
      // Keep the connection for a while, so that the removed member can still
      // learn of its removal through it.
      Later(options_.election_timeout,
            [this, gone = id] { world_.transport->RemovePeer(gone); });
    }
  }
  const Seat& own = roster_.Find(self_);
  if (own.incarnation != 0 && own.incarnation != dir_.identity.incarnation)
    return Fail(gate_.LostDirectory());
  if (own.role == Seat::Role::kRemoved) return Removed();
  // A differing address is only a warning, because two addresses may lead to
  // the same port.
  if (const std::string& given = options_.peers.at(options_.name);
      own.is_member() && own.address != given &&
      !std::exchange(has_warned_of_address_, true)) {
    options_.logger->Warn(
        "the others dial this member at another address than `peers` has; if "
        "theirs is wrong, remove this member, and add one with a new name",
        {{"dialed", own.address}, {"given", given}});
  }
  ClaimSeat();
  ReportLeader();
}

SnapshotMetadata GroupMember::Applied() const {
  return {.conf_state = roster_.conf_state(), .index = index_, .term = term_};
}

Snapshot GroupMember::State() const {
  Snapshot state = {.metadata = Applied()};
  AppendLittle64(&state.data, commands_);
  state.data += roster_.Encode();
  return state;
}

void GroupMember::MakeSnapshot(
    Message message, std::function<void(StatusOr<OutgoingSnapshot>)> done) {
  // A state machine that is ahead of the replay cannot take a new snapshot. But
  // a saved one must be sent, because the replay may need the receiver to
  // commit the rest of the log.
  if (commands_ < durable_commands_ && !snapshots_.NewestServes(message.to))
    return done(UnavailableError("the log is still being replayed"));
  snapshots_.Offer(std::move(message), State(), std::move(done));
}

void GroupMember::InstallSnapshot(const Snapshot& snapshot, Done done) {
  const StatusOr<Roster> roster = RosterIn(snapshot);
  if (!roster.ok()) return done(roster.status());
  snapshots_.Install(snapshot, [this, snapshot, roster,
                                done = std::move(done)](const Status& status) {
    if (status.ok()) {
      roster_ = *roster;
      index_ = snapshot.metadata.index;
      term_ = snapshot.metadata.term;
      commands_ = CommandsIn(snapshot);
      bytes_since_snapshot_ = 0;
      FollowRoster();
    }
    done(status);
  });
}

void GroupMember::LeaderChanged(const SoftState& now) {
  leader_ = now.leader;
  ReportLeader();
}

// The configured peers are searched first, because a joining member hears from
// the leader before its log has told it any member's name.
std::string GroupMember::NameOf(MemberId member) const {
  for (const auto& [name, address] : options_.peers) {
    if (IdOfName(name) == member) return name;
  }
  return gate_.roster().Find(member).name;
}

void GroupMember::ReportLeader() {
  const std::string name = has_failed_ ? "" : NameOf(leader_);
  if (std::exchange(reported_leader_, name) == name) return;
  options_.logger->Info("the leader has changed", {{"leader", name}});
  if (options_.on_leader != nullptr)
    applier_.Post([this, name] { options_.on_leader(name); });
}

RaftStatus GroupMember::GetStatus() const {
  const ReplicaStatus replica = replica_->GetStatus();
  RaftStatus status = {.leader = has_failed_ ? "" : NameOf(replica.leader),
                       .term = replica.term.value(),
                       .applied_index = applier_.applied(),
                       .snapshot_index = snapshots_.durable_commands(),
                       .error = error()};
  const Roster roster = gate_.roster();
  for (const auto& [id, seat] : roster.seats()) {
    if (!seat.is_member()) continue;
    status.members.push_back(
        {seat.name, seat.address, seat.role == Seat::Role::kVoter});
  }
  std::ranges::sort(status.members, {}, &RaftStatus::Member::name);
  return status;
}

}  // namespace strata::raft
