#include "node/replication/local_replicator.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

#include "base/check.h"
#include "base/format.h"
#include "base/host/reply.h"
#include "base/limits.h"
#include "base/loop/run_and_wait.h"
#include "base/wire.h"
#include "node/common/errors.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/command.h"
#include "node/state/entry_stamp.h"
#include "node/state/log_place.h"
#include "wal/format.h"

namespace strata::node {
namespace {

// The fields of raftpb.Entry; its data is written in place, without a copy of
// the request, so the encoding is spelled out here (raft/types.h has the
// general form).
constexpr uint32_t kEntryType = 1;
constexpr uint32_t kEntryTerm = 2;
constexpr uint32_t kEntryIndex = 3;
constexpr uint32_t kEntryData = 4;

// A burst begins when the log gets this much within this time, and ends when it
// gets less than a quarter of that. Slower writes gain little from one.
constexpr uint64_t kBurstBytes = 1 << 20;
constexpr Duration kBurstInterval = std::chrono::milliseconds(500);
// In a burst, the commit index is logged with one in this many entries. A sole
// member commits whatever it has logged.
constexpr uint64_t kEntriesPerBurstState = 64;

static_assert(kMaxProposalBytes + 1024 < wal::kMaxBodyBytes);

}  // namespace

LocalReplicator::LocalReplicator(MemberId self, LogPosition position,
                                 std::unique_ptr<Wal> wal, uint64_t max_wals,
                                 const Durability& durability,
                                 raft::Machine* state_machine, Loop* loop,
                                 Logger* logger, NodeCounters* counters)
    : self_(self),
      term_(position.term),
      state_machine_(state_machine),
      loop_(loop),
      logger_(logger),
      counters_(counters),
      max_wals_(max_wals),
      durability_(durability),
      wal_(std::move(wal)),
      last_index_(position.last_index),
      committed_(position.last_index.value()) {}

Status LocalReplicator::Admit(const Proposal& proposal) const {
  if (stopped_) return errors::Stopped();
  if (proposal.bytes > kMaxProposalBytes) return errors::RequestTooLarge();
  if (!FitsQueue(proposal, queue_.size() + 1,
                 queued_bytes_ + PendingBytes(proposal))) {
    return errors::TooManyRequests();
  }
  return Status::Ok();
}

void LocalReplicator::Propose(std::unique_ptr<Proposal> proposal) {
  MutexLock lock(&mutex_);
  if (Replicator* const next = successor()) {
    lock.Unlock();
    return next->Propose(std::move(proposal));
  }
  if (Status admitted = Admit(*proposal); !admitted.ok()) {
    lock.Unlock();
    return proposal->reply(std::move(admitted));
  }
  queued_bytes_ += PendingBytes(*proposal);
  pending_.store(pending_.load(std::memory_order_relaxed) + 1,
                 std::memory_order_relaxed);
  queue_.push_back(std::move(proposal));
  const bool wake = !std::exchange(scheduled_, true);
  lock.Unlock();
  if (wake) loop_->Post([this] { Drain(); });
}

bool LocalReplicator::HoldWrites() {
  if (successor() != nullptr || !held_.empty()) return false;
  holds_writes_ = true;
  return true;
}

void LocalReplicator::ReleaseWrites() {
  holds_writes_ = false;
  if (held_.empty()) return;
  MutexLock lock(&mutex_);
  const bool wake = !std::exchange(scheduled_, true);
  lock.Unlock();
  if (wake) loop_->Post([this] { Drain(); });
}

LocalReplicator::Queue LocalReplicator::TakeQueue() {
  Queue queue;
  {
    const MutexLock lock(&mutex_);
    queue.swap(queue_);
    queued_bytes_ = 0;
  }
  if (holds_writes_) {
    for (std::unique_ptr<Proposal>& proposal : queue) {
      if (NeedsTime(*proposal->request) && !proposal->terms.passes_hold)
        held_.push_back(std::move(proposal));
    }
    std::erase(queue, nullptr);
  } else if (!held_.empty()) {
    held_.append_range(std::views::as_rvalue(queue));
    queue = std::exchange(held_, {});
  }
  return queue;
}

bool LocalReplicator::Prepare(Batch alone) {
  const Proposal& proposal = *alone.front();
  if (proposal.before_logging) proposal.before_logging();
  if (proposal.terms.condition == nullptr) return true;
  const Status admitted = (*proposal.terms.condition)();
  if (!admitted.ok()) Refuse(alone, admitted);
  return admitted.ok();
}

void LocalReplicator::Drain() {
  Queue queue = TakeQueue();
  const auto begins_batch = [&](size_t i) {
    return queue[i]->before_logging || queue[i]->terms.condition != nullptr;
  };
  for (size_t begin = 0; begin < queue.size();) {
    if (!Prepare(Batch(queue).subspan(begin, 1))) {
      ++begin;
      continue;
    }
    size_t end = begin;
    uint64_t bytes = 0;
    while (end < queue.size() && end - begin < limits::kMaxLogBatchEntries &&
           (end == begin ||
            (bytes + queue[end]->bytes <= limits::kMaxLogBatchBytes &&
             !begins_batch(end)))) {
      bytes += queue[end++]->bytes;
    }
    Commit(Batch(queue).subspan(begin, end - begin));
    begin = end;
  }
  const MutexLock lock(&mutex_);
  pending_.store(pending_.load(std::memory_order_relaxed) - queue.size(),
                 std::memory_order_relaxed);
  if (queue_.empty() && (holds_writes_ || held_.empty())) {
    scheduled_ = false;
    idle_.NotifyAll();
  } else {
    // Post instead of looping, so that other tasks run between batches.
    loop_->Post([this] { Drain(); });
  }
}

void LocalReplicator::Commit(Batch batch) {
  const Time began = loop_->Now();
  if (Status written = WriteLog(batch); !written.ok()) {
    counters_->proposals_failed.fetch_add(batch.size(),
                                          std::memory_order_relaxed);
    Refuse(batch, written);
    return;
  }
  const Time logged = loop_->Now();
  counters_->log_sync.AddSeconds(logged - began);
  committed_entries_.clear();
  for (const auto& proposal : batch) {
    ++last_index_;
    proposal->batch_began = began;
    proposal->logged = logged;
    committed_entries_.push_back(raft::CommittedEntry{
        .index = last_index_, .term = term_, .proposal = proposal.get()});
  }
  committed_.store(last_index_.value(), std::memory_order_release);
  state_machine_->Apply(committed_entries_);
}

Status LocalReplicator::WriteLog(Batch batch) {
  RETURN_IF_ERROR(failed_);
  LogIndex index = last_index_;
  bool sync = false;
  for (const auto& proposal : batch) {
    AppendToLog(*proposal, ++index);
    sync |= NeedsSync(proposal->terms.sync);
  }
  wal_->AppendHardState(hard_state());
  return WriteAppended(batch.size(), sync);
}

std::optional<Status> LocalReplicator::CommitNow(raft::Entry* entry,
                                                 std::optional<bool> sync) {
  if (successor() != nullptr) return std::nullopt;
  if (!failed_.ok()) return failed_;
  entry->term = term_;
  entry->index = last_index_ + 1;
  const bool logs_state = last_index_.value() % kEntriesPerBurstState == 0;
  uint64_t log_bytes = 0;
  if (had_burst_ && !logs_state && !NeedsSync(sync)) {
    log_bytes = deferrable_->TryWrite(*entry);
  }
  if (log_bytes > 0) [[likely]] {
    unsynced_.store(true, std::memory_order_release);
    counters_->log_bytes.store(log_bytes, std::memory_order_relaxed);
  } else {
    wal_->AppendBorrowed(*entry);
    if (logs_state || !InBurst()) wal_->AppendHardState(hard_state());
    RETURN_IF_ERROR(WriteAppended(/*requests=*/1, NeedsSync(sync)));
  }
  last_index_ = entry->index;
  committed_.store(last_index_.value(), std::memory_order_release);
  return Status::Ok();
}

Status LocalReplicator::StartSegment(Revision revision) {
  CHECK(successor() == nullptr);
  RETURN_IF_ERROR(InBurst() ? failed_ : SyncWal());
  RETURN_IF_ERROR(wal_->StartSegment());
  raft::Entry entry;
  entry.data = PlaceRequest(revision).SerializeAsString();
  RETURN_IF_ERROR(*CommitNow(&entry, /*sync=*/!InBurst()));
  const raft::CommittedEntry committed{
      .index = entry.index, .term = entry.term, .entry = &entry};
  state_machine_->Apply({&committed, 1});
  return Status::Ok();
}

// The database records the first entry in the same commit as the revisions, so
// a crash leaves both or neither. The second tells all who replay the log that
// they need that commit, so no write may be logged without it.
StatusOr<Revision> LocalReplicator::CommitUnlogged(
    Revision before,
    const std::function<StatusOr<Revision>(LogIndex, Term)>& write) {
  if (successor() != nullptr || holds_writes_) return before;
  raft::Entry entry;
  const auto log = [&](Revision revision, bool sync) {
    entry.data = LoadRequest({last_index_, revision}).SerializeAsString();
    return *CommitNow(&entry, sync);
  };
  const auto apply = [&] {
    const raft::CommittedEntry committed{
        .index = entry.index, .term = entry.term, .entry = &entry};
    state_machine_->Apply({&committed, 1});
  };
  const auto stop = [this](const Status& error) {
    if (std::exchange(failed_, error).ok()) state_machine_->Fail(error);
  };
  if (!log(before, /*sync=*/true).ok()) return before;
  StatusOr<Revision> after = write(entry.index, entry.term);
  if (!after.ok()) {
    stop(after.status());
    return after;
  }
  apply();
  if (*after == before) return after;
  if (const Status logged = log(*after, /*sync=*/false); logged.ok()) {
    apply();
  } else {
    stop(logged);
  }
  return after;
}

Status LocalReplicator::WriteAppended(size_t requests, bool sync) {
  Status synced = WriteOrSync(sync);
  if (synced.ok()) {
    const uint64_t bytes = wal_->GetStats().bytes_written;
    counters_->log_bytes.store(bytes, std::memory_order_relaxed);
    if (sync) measured_bytes_ = bytes;
    if (deferrable_ != nullptr) MaybeBeginBurst(bytes);
    return synced;
  }
  if (synced.code() == Code::kResourceExhausted) {
    if (IsShortage(synced)) return synced;
    logger_->Warn("rejected writes: the WAL disk is full",
                  {{"error", synced}, {"requests", requests}});
    return ResourceExhaustedError(
               Format("etcdserver: no space left for the log: {}",
                      synced.message()))
        .WithReason(Reason::kDiskFull);
  }
  failed_ = synced;
  state_machine_->Fail(synced);
  return synced;
}

Status LocalReplicator::WriteOrSync(bool sync) {
  if (sync) {
    RETURN_IF_ERROR(wal_->Sync());
    unsynced_.store(false, std::memory_order_release);
    return Status::Ok();
  }
  unsynced_.store(true, std::memory_order_release);
  if (durability_.mode == DurabilityMode::kInterval && !sync_timer_) {
    sync_timer_ = loop_->After(durability_.interval, [this] {
      sync_timer_.reset();
      SyncWal().IgnoreError();  // already reported by Fail()
    });
  }
  return wal_->Write();
}

// Only a sync that writers wait for keeps a burst from beginning.
Status LocalReplicator::SyncNow() {
  RETURN_IF_ERROR(SyncWal());
  if (wal_ != nullptr) measured_bytes_ = wal_->GetStats().bytes_written;
  return Status::Ok();
}

Status LocalReplicator::SyncWal() {
  if (wal_ == nullptr) return Status::Ok();  // handed over, synced
  RETURN_IF_ERROR(failed_);
  failed_ = wal_->Sync();
  unsynced_.store(!failed_.ok(), std::memory_order_release);
  if (!failed_.ok()) state_machine_->Fail(failed_);
  return failed_;
}

void LocalReplicator::AllowBursts(std::function<bool()> may_begin) {
  deferrable_ = dynamic_cast<wal::DeferrableLog*>(wal_.get());
  may_begin_burst_ = std::move(may_begin);
  measured_at_ = loop_->Now();
}

void LocalReplicator::MaybeBeginBurst(uint64_t log_bytes) {
  if (log_bytes - measured_bytes_ < kBurstBytes || InBurst()) return;
  const Time now = loop_->Now();
  measured_bytes_ = log_bytes;
  if (now - std::exchange(measured_at_, now) > kBurstInterval ||
      !may_begin_burst_()) {
    return;
  }
  deferrable_->DeferSyncs();
  had_burst_ = true;
  if (!sync_timer_) WatchBurst();
}

void LocalReplicator::WatchBurst() {
  const uint64_t before = wal_->GetStats().bytes_written;
  sync_timer_ = loop_->After(kBurstInterval, [this, before] {
    sync_timer_.reset();
    if (!InBurst()) return;
    measured_bytes_ = wal_->GetStats().bytes_written;
    if (measured_bytes_ - before >= kBurstBytes / 4) return WatchBurst();
    SyncWal().IgnoreError();  // already reported by Fail()
  });
}

Status LocalReplicator::SyncLog() {
  if (Replicator* const next = successor()) return next->SyncLog();
  if (!unsynced_.load(std::memory_order_acquire) || InBurst()) {
    return Status::Ok();
  }
  const auto done = std::make_shared<strata::Reply<Status>>();
  loop_->Post(
      [this, done] { done->Set(InBurst() ? Status::Ok() : SyncWal()); });
  return done->Take();
}

void LocalReplicator::AppendToLog(const Proposal& proposal, LogIndex index) {
  const google::protobuf::MessageLite& message =
      LoggedMessage(*proposal.request);
  const size_t size = message.GetCachedSize();
  encoded_.clear();
  wire::AppendUint(&encoded_, kEntryType,
                   static_cast<uint64_t>(raft::EntryType::kNormal));
  wire::AppendUint(&encoded_, kEntryTerm, term_.value());
  wire::AppendUint(&encoded_, kEntryIndex, index.value());
  wire::AppendLength(&encoded_, kEntryData, size);
  const size_t begin = encoded_.size();
  encoded_.resize(begin + size);
  auto* const data = reinterpret_cast<uint8_t*>(encoded_.data() + begin);
  CHECK(message.SerializeWithCachedSizesToArray(data) == data + size)
      << "a request changed after it was proposed";
  wal_->AppendEncoded(index, term_, encoded_);
  if (size > limits::kMaxLogBatchBytes) std::string().swap(encoded_);
}

void LocalReplicator::Refuse(Batch batch, const Status& status) {
  const Time now = loop_->Now();
  for (const auto& proposal : batch) {
    counters_->request_times.AddProposed(*proposal->request, /*decided=*/false,
                                         now - proposal->proposed);
    proposal->reply(status);
  }
}

void LocalReplicator::ReadIndex(std::function<void(const Status&)> done) {
  if (Replicator* const next = successor()) {
    return next->ReadIndex(std::move(done));
  }
  // A reply is sent only after the change is applied, so the store already has
  // every acknowledged change.
  done(Status::Ok());
}

void LocalReplicator::SnapshotTaken(const WalSnapshot& snapshot,
                                    LogIndex release,
                                    std::function<void(const Status&)> done) {
  if (Replicator* const next = successor()) {
    return next->SnapshotTaken(snapshot, release, std::move(done));
  }
  done(RecordSnapshot(snapshot, release));
}

Status LocalReplicator::RecordSnapshot(const WalSnapshot& snapshot,
                                       LogIndex release) {
  RETURN_IF_ERROR(failed_);
  // A snapshot counts only once the log says that its index was decided.
  wal_->AppendHardState(hard_state());
  wal_->AppendSnapshot(snapshot);
  Status synced = InBurst() ? wal_->Write() : Status::Ok();
  // An erasure may have ended the burst during that write.
  if (synced.ok() && !InBurst()) synced = wal_->Sync();
  if (!synced.ok()) {
    if (synced.code() != Code::kResourceExhausted) {
      failed_ = synced;
      state_machine_->Fail(synced);
    }
    return synced;
  }
  return wal_->ReleaseTo(release, max_wals_);
}

ReplicatorStatus LocalReplicator::GetStatus() const {
  if (const Replicator* const next = successor()) return next->GetStatus();
  const LogIndex committed(committed_.load(std::memory_order_acquire));
  return {.term = term_,
          .leader = self_,
          .last_index = committed,
          .committed = committed,
          .pending = pending_.load(std::memory_order_relaxed)};
}

Status LocalReplicator::HandOver(const Successor& make) {
  RETURN_IF_ERROR(SyncWal());
  Queue queue;
  Replicator* next;
  {
    const MutexLock lock(&mutex_);
    if (stopped_) return errors::Stopped();
    // The lock keeps new proposals out while the log changes hands.
    next = make(std::move(wal_), {.term = term_, .last_index = last_index_});
    queue.swap(queue_);
    queued_bytes_ = 0;
    pending_.store(0, std::memory_order_relaxed);
    successor_.store(next, std::memory_order_release);
  }
  for (auto& proposal : queue) next->Propose(std::move(proposal));
  return Status::Ok();
}

void LocalReplicator::Stop() {
  MutexLock lock(&mutex_);
  if (Replicator* const next = successor()) {
    lock.Unlock();
    return next->Stop();
  }
  stopped_ = true;
  while (scheduled_) FaultDomain::Wait(&idle_, &mutex_);
  if (durability_.mode != DurabilityMode::kInterval && !had_burst_) return;
  lock.Unlock();
  // Nothing sets the timer again, so cancelling it on the loop is final.
  RunAndWait(loop_, [this] {
    if (sync_timer_) loop_->Cancel(*sync_timer_);
  });
}

}  // namespace strata::node
