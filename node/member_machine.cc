#include "node/member_machine.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/format.h"
#include "base/limits.h"
#include "engine/errors.h"
#include "engine/store/lease_table.h"
#include "node/cluster/members/event_log.h"
#include "node/common/errors.h"
#include "node/expirer.h"
#include "node/keeper.h"
#include "node/limits/callers/ledger.h"
#include "node/state/command.h"
#include "node/state/quota.h"
#include "node/stats/describe_request.h"

namespace strata::node {
namespace {

std::vector<SlowLog::Step> StepsOf(const Proposal& proposal, Time applying,
                                   Time applied) {
  if (proposal.logged == Time()) {  // a quorum has logged it
    return {{"committed by raft", applying - proposal.proposed},
            {"applied", applied - applying}};
  }
  return {
      {"waited for the previous batch",
       proposal.batch_began - proposal.proposed},
      {"written to the log and synced", proposal.logged - proposal.batch_began},
      {"waited for the rest of its batch", applying - proposal.logged},
      {"applied", applied - applying}};
}

// Whether a request counts as a success. As in etcd, compacting an already
// compacted revision does.
bool Counts(const Status& status) {
  return status.ok() || status.reason() == Reason::kCompacted;
}

// The error for a request that is in the log, but that damage keeps this member
// from applying.
Status Undecided(const Status& damage) {
  return DataLossError(
      Format("{}; the request is in the log and may still take effect",
             damage.message()));
}

// REQUIRES: outline.request() is not null
std::string DescribeOutline(const Outline& outline) {
  if (!outline.batch) return DescribeRequest(*outline.request());
  return DescribeBatch(*outline.request(), outline.batch->operations());
}

// Every member sees the user in the entry, so all count a user's leases.
void CountLease(const etcdserverpb::InternalRaftRequest& applied,
                CallerLedger* callers) {
  if (applied.has_lease_revoke()) {
    callers->LeaseEnded(LeaseId(applied.lease_revoke().id()));
  } else if (applied.has_lease_grant() &&
             !applied.header().username().empty()) {
    callers->LeaseGranted(LeaseId(applied.lease_grant().id()),
                          callers->AccountOf(std::string(kUserCaller) +
                                             applied.header().username()));
  }
}

}  // namespace

MemberMachine::MemberMachine(MemberContext* member, const Parts& parts)
    : member_(member),
      loop_(member->world.loop),
      store_(parts.store->store.get()),
      watch_hub_(parts.watch_hub),
      auth_(parts.auth),
      proposals_(parts.proposals),
      peers_(parts.peers),
      expirer_(parts.expirer),
      keeper_(parts.keeper),
      callers_(parts.callers),
      times_(&member->counters.request_times),
      max_memtable_bytes_(member->options.max_memtable_bytes),
      quota_(parts.proposals->quota()),
      observer_(member->world.observer),
      hook_(member->world.apply_hook),
      slow_log_(member->options.warning_apply_duration, loop_,
                member->world.logger),
      applier_(AppliedTo{.store = store_,
                         .cluster = &member->cluster,
                         .alarms = parts.alarms,
                         .lessor = parts.lessor,
                         .auth = parts.auth,
                         .counters = &member->counters,
                         .persist_lease_checkpoints =
                             member->options.persist_lease_checkpoints,
                         .hook = member->world.apply_hook,
                         .tenants = parts.tenants,
                         .rules_changed =
                             [keeper = parts.keeper] { keeper->Notice(); }},
               [compactions = parts.compactions, keeper = parts.keeper,
                logger = member->world.logger](Revision revision) {
                 logger->Info("finished scheduled compaction",
                              {{"compact-revision", revision.value()}});
                 keeper->Notice();
                 compactions->Finished(revision);
               }),
      applied_(member, store_),
      duties_(member, store_, parts.lessor, parts.version, parts.new_voters),
      snapshot_maker_(member, proposals_, store_),
      snapshot_installer_(member, {.store = parts.store->replaceable,
                                   .alarms = parts.alarms,
                                   .auth = parts.auth,
                                   .compactions = parts.compactions,
                                   .watch_hub = watch_hub_,
                                   .peers = peers_,
                                   .applied = &applied_,
                                   .tenants = parts.tenants}) {}

void MemberMachine::Apply(std::span<const raft::CommittedEntry> entries) {
  apply_began_ = loop_->Now();
  room_ = quota_.Left(store_->memtable_bytes());
  while (!entries.empty()) {
    const size_t count = std::min(entries.size(), engine::Store::kPrefetchKeys);
    ApplyGroup(entries.first(count));
    entries = entries.subspan(count);
  }
  EndBatch();
}

std::optional<StatusOr<PlainWrite::Result>> MemberMachine::WriteNow(
    const PlainWrite& write, SyncTime sync) {
  if (IsHalted() || !applier_.AdmitsAll()) return std::nullopt;
  if (Status fits = proposals_->memory().Check(write); !fits.ok()) return fits;
  const Time began = loop_->Now();
  const int64_t micros = clock_.MicrosAt(began);
  if (withheld_ == written_.size()) written_.emplace_back();
  Written& written = written_[withheld_];
  raft::Entry& entry = written.entry;
  const auto space = proposals_->TryAdmit(write, micros, &entry.data);
  if (!space.has_value()) return std::nullopt;
  const auto committed =
      proposals_->replicator()->CommitNow(&entry, sync == SyncTime::kNow);
  if (!committed.has_value()) return std::nullopt;
  if (!committed->ok()) return *committed;
  if (IsHalted())
    return Undecided(member_->damage.HaltedError(Code::kDataLoss));
  if (withheld_ == 0) store_->Withhold();
  auto result = applier_.Apply(write, micros, entry.index, entry.term);
  if (!applier_.damage().ok()) {
    result = ReportDamage();
  } else {
    ++withheld_;
    last_micros_ = micros;
    written.call = write.call();
    if (hook_ != nullptr) written.result = result;
    if (observer_ != nullptr) written.point = PointAt(entry.index, entry.term);
  }
  if (slow_log_.has_logger()) {
    const Duration took = loop_->Now() - began;
    if (slow_log_.IsSlow(took)) LogSlowWrite(entry, took);
  }
  if (sync != SyncTime::kLater) Publish();
  return result;
}

Status MemberMachine::SyncWithheld() {
  if (withheld_ == 0) return Status::Ok();
  Status synced = proposals_->replicator()->SyncNow();
  if (synced.ok()) {
    Publish();
  } else {
    withheld_ = 0;
    store_->FailWithheld(synced);
  }
  return synced;
}

void MemberMachine::Publish() {
  constexpr size_t kKeptBytes = 2 << 20;
  const auto entries = std::span(written_).first(std::exchange(withheld_, 0));
  if (hook_ != nullptr) {
    for (const Written& each : entries)
      hook_->OnWritten(each.entry, each.call, each.result);
  }
  store_->Publish();
  if (!entries.empty() && applier_.damage().ok()) {
    const raft::Entry& last = entries.back().entry;
    member_->history.AfterApply(last.index, last.term, *store_);
    for (const Written& each : entries) {
      if (observer_ == nullptr) break;
      observer_->OnApplied(each.point, each.entry.type, each.entry.data);
    }
    applied_.Advance(last.index, last.term);
    duties_.Applied(last.term);
  }
  size_t kept = 0;
  for (Written& each : entries) {
    kept += each.entry.data.capacity();
    if (kept > kKeptBytes) std::string().swap(each.entry.data);
  }
  EndBatch();
  clock_.AwaitStamp(last_micros_);
}

void MemberMachine::LogSlowWrite(const raft::Entry& entry, Duration took) {
  slow_log_.RequestTook(took, {{"written to the log and applied", took}}, [&] {
    Outline outline;
    CHECK_OK(DecodeOutline(entry, &outline));
    return DescribeOutline(outline);
  });
}

void MemberMachine::EndBatch() {
  expirer_->Notice();
  watch_hub_->Published();
  if (observer_ != nullptr) observer_->OnBatchEnd();
  // Some watchers may have lost permission for the keys they watch.
  const uint64_t auth_changes = auth_->changes();
  if (std::exchange(auth_changes_, auth_changes) != auth_changes) {
    watch_hub_->CallAll();
  }
  if (IsHalted()) return;
  applied_.MendTablesOrFail();
  if (!applier_.damage().ok()) return;
  proposals_->NotePlace();
  applied_.NotifySnapshotter();
}

// Decodes all entries first, to give the store their keys.
void MemberMachine::ApplyGroup(std::span<const raft::CommittedEntry> entries) {
  std::vector<Decoded> logged(static_cast<size_t>(
      std::ranges::count(entries, nullptr, &raft::CommittedEntry::proposal)));
  std::vector<std::string_view> keys;
  keys.reserve(entries.size());
  Decoded* next = logged.data();
  for (const raft::CommittedEntry& entry : entries) {
    if (entry.proposal != nullptr) {
      AddWrittenKeys(*ProposalOf(entry)->request, &keys);
      continue;
    }
    next->status = DecodeOutline(*entry.entry, &next->outline);
    const auto* const request = next->outline.request();
    if (request != nullptr) AddWrittenKeys(*request, &keys);
    ++next;
  }
  store_->Prefetch(keys);
  next = logged.data();
  for (const raft::CommittedEntry& entry : entries) {
    ApplyOne(entry, entry.proposal == nullptr ? next++ : nullptr);
  }
}

void MemberMachine::ApplyOne(const raft::CommittedEntry& entry,
                             const Decoded* logged) {
  if (IsHalted() || !applier_.damage().ok()) {
    if (logged != nullptr) return;
    return ProposalOf(entry)->reply(
        Undecided(IsHalted() ? member_->damage.HaltedError(Code::kDataLoss)
                             : applier_.damage()));
  }
  if (logged == nullptr) {
    ApplyProposed(entry);
  } else {
    ApplyLogged(*entry.entry, *logged);
    if (observer_ != nullptr) Observe(*entry.entry);
  }
  if (!applier_.damage().ok()) return;
  member_->history.AfterApply(entry.index, entry.term, *store_);
  applied_.Advance(entry.index, entry.term);
  duties_.Applied(entry.term);
}

// If damage in the store has not halted this member, it is fatal.
Status MemberMachine::ReportDamage() {
  if (!IsHalted()) Fail(applier_.damage());
  return Undecided(applier_.damage());
}

template <typename Function>
StatusOr<ApplyResult> MemberMachine::ApplyRequest(
    const etcdserverpb::InternalRaftRequest& request, const Function& apply) {
  std::optional<std::string> version;
  if (request.has_v2() || request.has_cluster_version_set()) {
    version = member_->cluster.membership().cluster_version;
  }
  StatusOr<ApplyResult> result = apply();
  if (version) LogVersionChange(*member_, *version);
  if (!applier_.damage().ok()) return ReportDamage();
  if (result.ok()) CountLease(request, callers_);
  if (request.has_alarm()) member_->damage.Applied(request, &result);
  return result;
}

void MemberMachine::ApplyProposed(const raft::CommittedEntry& entry) {
  const auto& request = *ProposalOf(entry)->request;
  const bool had_room = TakeRoom(QuotaCost(request));
  StatusOr<ApplyResult> result = ApplyRequest(request, [&] {
    return applier_.Apply(request, entry.index, entry.term, Waiter::kClient);
  });
  if (observer_ != nullptr) ObserveProposed(entry);
  apply_began_ = TellIfSlow(entry, apply_began_, result.status());
  Answer(had_room, std::move(result), ProposalOf(entry)->reply);
}

AppliedPoint MemberMachine::PointAt(LogIndex index, Term term) const {
  if (store_->applied() > index) return {.index = index, .term = term};
  const HistoryTracker::Current current = member_->history.current();
  return {.index = index,
          .term = term,
          .revision = store_->written_revision(),
          .history = current.id,
          .epoch = current.epoch,
          .checksum = store_->checksum()};
}

void MemberMachine::ResetObserver() {
  if (observer_ == nullptr) return;
  observer_->OnReset(PointAt(applied_.index(), applied_.term()));
}

void MemberMachine::Observe(const raft::Entry& entry) {
  if (!applier_.damage().ok() || store_->applied() < entry.index) return;
  observer_->OnApplied(PointAt(entry.index, entry.term), entry.type,
                       entry.data);
}

// Runs before the reply, after which the request is destroyed.
void MemberMachine::ObserveProposed(const raft::CommittedEntry& entry) {
  if (entry.entry != nullptr) return Observe(*entry.entry);
  if (!applier_.damage().ok()) return;
  const google::protobuf::MessageLite& message =
      LoggedMessage(*ProposalOf(entry)->request);
  encoded_.resize(static_cast<size_t>(message.GetCachedSize()));
  auto* const data = reinterpret_cast<uint8_t*>(encoded_.data());
  CHECK(message.SerializeWithCachedSizesToArray(data) ==
        data + encoded_.size());
  observer_->OnApplied(PointAt(entry.index, entry.term),
                       raft::EntryType::kNormal, encoded_);
  encoded_.clear();
  if (encoded_.capacity() > limits::kMaxLogBatchBytes) encoded_.shrink_to_fit();
}

// Counts the request and logs it if it was slow. Returns the current time,
// which is the start time of the next entry.
Time MemberMachine::TellIfSlow(const raft::CommittedEntry& entry, Time began,
                               const Status& status) {
  const Time now = loop_->Now();
  const Proposal& proposal = *ProposalOf(entry);
  times_->AddApplied(*proposal.request, Counts(status), now - began);
  times_->AddProposed(*proposal.request, true, now - proposal.proposed);
  const auto describe = [&] { return DescribeRequest(*proposal.request); };
  if (slow_log_.IsSlow(now - began)) {
    slow_log_.ApplyTook(now - began, "", status, describe);
  }
  if (slow_log_.IsSlow(now - proposal.proposed)) {
    slow_log_.RequestTook(now - proposal.proposed,
                          StepsOf(proposal, began, now), describe);
  }
  return now;
}

// Applies an entry that another member has proposed, or this one before it was
// started. An entry that the backend has already is not applied again.
void MemberMachine::ApplyLogged(const raft::Entry& entry,
                                const Decoded& decoded) {
  const bool stored = entry.index <= store_->applied();
  const Outline& outline = decoded.outline;
  const Command& command = outline.command;
  Status status = decoded.status;
  if (status.ok() && !stored) status = CheckCommand(command, entry.index);
  if (!status.ok()) return Fail(status);
  if (stored) {
    // The membership comes only from the log, not from the store.
    status = member_->cluster.Apply(command, /*store=*/nullptr);
    if (!status.ok()) Fail(status);
    return;
  }
  member_->history.BeforeApply(entry, store_);
  const auto* request = outline.request();
  if (request == nullptr) return store_->EndEntry(entry.index, entry.term);
  const Time began = loop_->Now();
  const bool had_room = TakeRoom(outline.batch ? outline.batch->quota_cost()
                                               : QuotaCost(*request));
  const uint64_t id =
      request->has_v2() ? request->v2().id() : request->header().id();
  const Waiter waiter =
      proposals_->replicator()->Awaits(id) ? Waiter::kClient : Waiter::kNone;
  StatusOr<ApplyResult> result = ApplyRequest(
      *request, [&] { return applier_.Apply(entry, outline, waiter); });
  apply_began_ = loop_->Now();
  const Duration took = apply_began_ - began;
  times_->AddApplied(*request, Counts(result.status()), took);
  if (slow_log_.IsSlow(took)) {
    slow_log_.ApplyTook(took, "", result.status(),
                        [&] { return DescribeOutline(outline); });
  }
  Answer(had_room, std::move(result), [this, id](auto answer) {
    proposals_->replicator()->Reply(id, std::move(answer), apply_began_);
  });
}

// Charges the request's possible growth to the quota, and returns whether it
// fit.
bool MemberMachine::TakeRoom(uint64_t cost) {
  if (cost == 0) return true;
  const bool has_room = cost < room_;
  room_ -= std::min(cost, room_);
  return has_room;
}

// Members may have different quotas but must not diverge, so all of them apply
// a committed entry, and its client gets the result. A member that is over its
// quota raises the alarm, which is an entry too: after it, all members reject
// requests that add data.
void MemberMachine::Answer(
    bool had_room, StatusOr<ApplyResult> result,
    const std::function<void(StatusOr<ApplyResult>)>& reply) {
  if (!had_room && result.ok()) {
    loop_->Post([this] { proposals_->RaiseNoSpace([](const Status&) {}); });
  }
  reply(std::move(result));
}

Status MemberMachine::CheckConfChange(const raft::Entry& entry) {
  ASSIGN_OR_RETURN(const Command command, DecodeCommand(entry));
  return member_->cluster.Check(std::get<raft::ConfChange>(command));
}

void MemberMachine::ApplyConfChange(const raft::Entry& entry,
                                    const Status& admitted) {
  const StatusOr<Command> command = DecodeCommand(entry);
  if (!command.ok()) return Fail(command.status());
  const auto& change = std::get<raft::ConfChange>(*command);
  const bool stored = entry.index <= store_->applied();
  if (!stored) member_->history.BeforeApply(entry, store_);
  if (admitted.ok()) {
    const Status applied =
        member_->cluster.Apply(*command, stored ? nullptr : store_);
    if (!applied.ok()) return Fail(applied);
  }
  if (!stored) store_->EndEntry(entry.index, entry.term);
  member_->history.AfterApply(entry.index, entry.term, *store_);
  if (observer_ != nullptr) {
    Observe(entry);
    observer_->OnBatchEnd();
  }
  applied_.Advance(entry.index, entry.term);
  applied_.MendTablesOrFail();
  applied_.NotifySnapshotter();
  if (admitted.ok()) peers_->Apply(change);
  proposals_->replicator()->Reply(change.id,
                                  admitted.ok()
                                      ? StatusOr<ApplyResult>(ApplyResult())
                                      : StatusOr<ApplyResult>(admitted),
                                  loop_->Now());
}

void MemberMachine::InstallSnapshot(const raft::Snapshot& snapshot,
                                    std::function<void(const Status&)> done) {
  snapshot_installer_.Install(
      snapshot, [this, done = std::move(done)](const Status& installed) {
        if (installed.ok()) {
          applier_.ForgetDamage();
          expirer_->Notice();
          keeper_->Notice();
          callers_->KeepLeases([this](LeaseId id) {
            return store_->leases().Find(id).has_value();
          });
          ResetObserver();
        }
        done(installed);
      });
}

void MemberMachine::MakeSnapshot(
    raft::Message message,
    std::function<void(StatusOr<raft::OutgoingSnapshot>)> done) {
  if (!applied_.tables_mended()) {
    return done(UnavailableError("the database is ahead of what is applied"));
  }
  snapshot_maker_.Make(std::move(message), std::move(done));
}

}  // namespace strata::node
