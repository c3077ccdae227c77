#include "node/replication/standby/standby_replicator.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/loop/run_and_wait.h"
#include "node/common/errors.h"
#include "node/directory/data_dir.h"
#include "snapshot/snap_file.h"

namespace strata::node {
namespace {

constexpr Duration kPollInterval = std::chrono::milliseconds(500);
constexpr Duration kFlushWait = std::chrono::milliseconds(5);
constexpr Duration kErrorPause = std::chrono::seconds(1);
// After a database was transferred in vain.
constexpr Duration kRefetchPause = std::chrono::seconds(10);
// One turn of the node's loop applies at most this much.
constexpr size_t kSliceEntries = 1024;
constexpr size_t kSliceBytes = 1 << 20;
constexpr size_t kMaxQueries = 4096;

}  // namespace

StandbyReplicator::StandbyReplicator(Deps deps)
    : deps_(std::move(deps)),
      loop_(deps_.world->loop),
      source_(deps_.world->source),
      leases_(deps_.store),
      term_(deps_.term.value()) {}

void StandbyReplicator::Start() {
  Schedule(&StandbyReplicator::Read, Duration::zero());
}

void StandbyReplicator::Propose(std::unique_ptr<Proposal> proposal) {
  if (proposal->request == nullptr || !IsQuery(*proposal->request)) {
    return proposal->reply(StandbyRefusal());
  }
  MutexLock lock(&mutex_);
  if (closed_ || queries_ == kMaxQueries) {
    Status refusal = closed_ ? errors::Stopped() : errors::TooManyRequests();
    lock.Unlock();
    return proposal->reply(std::move(refusal));
  }
  ++queries_;
  loop_->Post([this, query = std::move(proposal)] {
    --queries_;
    query->reply(deps_.query(*query->request));
  });
}

// The standby reports itself as the leader, or clients that require one would
// refuse to watch it.
ReplicatorStatus StandbyReplicator::GetStatus() const {
  const LogIndex applied = deps_.store->applied();
  return {.term = Term(term_.load()),
          .leader = deps_.self,
          .last_index = applied,
          .committed = applied};
}

void StandbyReplicator::Schedule(Step step, Duration delay) {
  loop_->After(delay, lifetime_.Guard([this, step] { (this->*step)(); }));
}

template <typename Work, typename Done>
void StandbyReplicator::CallSource(Work work, Done done) {
  deps_.world->log->Post(
      [this, work = std::move(work), done = std::move(done)] {
        loop_->Post(lifetime_.Guard(
            [done, result = work()]() mutable { done(std::move(result)); }));
      });
}

void StandbyReplicator::Read() {
  if (!source_->IsReadDue()) {
    return Schedule(&StandbyReplicator::Read, kPollInterval);
  }
  read_began_ = loop_->Now();
  if (deps_.machine->IsHalted()) {
    return Retry(DataLossError("the standby's own database is damaged; empty "
                               "its data directory, and start it again"),
                 kErrorPause);
  }
  if (!diverged_.ok()) return Fetch(diverged_);
  CallSource(
      [this, after = deps_.store->applied()] {
        return ReadApplicable(source_, after);
      },
      [this](StatusOr<EntrySource::Batch> batch) { OnRead(std::move(batch)); });
}

void StandbyReplicator::OnRead(StatusOr<EntrySource::Batch> batch) {
  if (batch.status().code() == Code::kOutOfRange || IsDamage(batch.status())) {
    return Fetch(batch.status());
  }
  if (!batch.ok()) return Retry(batch.status(), kErrorPause);
  if (!CheckRevision(batch->revision_before)) return Fetch(diverged_);
  if (batch->entries.empty()) {
    progress_.caught_up = read_began_;
    ReportSuccess();
    return Schedule(&StandbyReplicator::Read, kPollInterval);
  }
  batch_ = *std::move(batch);
  batch_applied_ = 0;
  ApplySome();
}

// Half of the memtable's limit stays free, because logins are refused beyond
// it.
void StandbyReplicator::ApplySome() {
  if (deps_.machine->IsHalted()) return Read();
  if (deps_.store->memtable_bytes() > deps_.options->max_memtable_bytes / 2) {
    return Schedule(&StandbyReplicator::ApplySome, kFlushWait);
  }
  std::vector<raft::CommittedEntry> slice;
  size_t bytes = 0;
  while (batch_applied_ < batch_.entries.size() &&
         slice.size() < kSliceEntries && bytes < kSliceBytes) {
    const raft::Entry& entry = batch_.entries[batch_applied_++];
    slice.push_back(
        {.index = entry.index, .term = entry.term, .entry = &entry});
    bytes += entry.data.size();
  }
  deps_.machine->Apply(slice);
  term_ = slice.back().term.value();
  if (batch_applied_ < batch_.entries.size()) {
    return Schedule(&StandbyReplicator::ApplySome, Duration::zero());
  }
  if (!deps_.machine->IsHalted()) FinishBatch();
  batch_ = {};
  Read();
}

bool StandbyReplicator::CheckRevision(Revision expected) {
  const Revision revision = deps_.store->revision();
  if (expected == Revision() || expected == revision) return true;
  diverged_ =
      DataLossError(Format("the standby has diverged: after entry {} it is at "
                           "revision {}, but the primary was at {}",
                           deps_.store->applied(), revision, expected));
  return false;
}

void StandbyReplicator::FinishBatch() {
  if (!CheckRevision(batch_.revision)) return;
  progress_.advanced = loop_->Now();
  if (batch_.wall_nanos != 0) progress_.entry_wall_nanos = batch_.wall_nanos;
  ReportSuccess();
}

void StandbyReplicator::Fetch(const Status& cause) {
  CallSource(
      [this, after = deps_.store->applied()] {
        return FetchStandbyDatabase(source_, after, deps_.world->env,
                                    DataPaths(*deps_.options).snap,
                                    deps_.world->logger);
      },
      [this, cause](const StatusOr<DatabaseSummary>& database) {
        if (database.ok()) return Install(*database, cause);
        const Status& error = database.status();
        if (error.code() == Code::kNotFound) return Retry(cause, kErrorPause);
        Retry(
            error.WithContext(Format("{}; cannot skip ahead", cause.message())),
            error.code() == Code::kUnavailable ? kErrorPause : kRefetchPause);
      });
}

void StandbyReplicator::Install(const DatabaseSummary& database,
                                const Status& cause) {
  deps_.world->logger->Warn(
      "the standby skips ahead to a later base",
      {{"error", cause}, {"index", database.applied.value()}});
  snapshot::Membership membership = deps_.cluster->membership();
  membership.cluster_version = database.cluster_version;
  raft::Snapshot snapshot;
  snapshot.metadata = {.conf_state = deps_.cluster->conf_state(),
                       .index = database.applied,
                       .term = std::max(database.term, Term(term_.load()))};
  snapshot.data = snapshot::EncodeV2Store(membership, database.applied);
  const auto finished = std::make_shared<std::promise<void>>();
  installed_ = finished->get_future();
  deps_.machine->InstallSnapshot(
      snapshot,
      [this, finished, term = snapshot.metadata.term](const Status& installed) {
        if (installed.ok()) {
          term_ = term.value();
          diverged_ = Status::Ok();
          progress_.advanced = loop_->Now();
          ++progress_.databases_installed;
          ReportSuccess();
          Schedule(&StandbyReplicator::Read, Duration::zero());
        } else {
          // The old store is abandoned, so nothing can be applied any more.
          deps_.machine->Fail(installed);
        }
        finished->set_value();
      });
}

void StandbyReplicator::ReportSuccess() {
  if (!std::exchange(progress_.error, Status::Ok()).ok()) {
    deps_.world->logger->Info("the standby is following again");
  }
  progress_.attempted = read_began_;
  source_->Report(progress_);
}

// An outage is logged once, however its message varies.
void StandbyReplicator::Retry(const Status& error, Duration pause) {
  const Status last = std::exchange(progress_.error, error);
  const bool repeats = error.code() == Code::kUnavailable
                           ? last.code() == error.code()
                           : last == error;
  if (!repeats) {
    deps_.world->logger->Error(
        error.code() == Code::kUnavailable
            ? "the standby cannot reach its archive; it keeps serving its "
              "data, and retries"
            : "the standby cannot follow; it keeps serving its data, and "
              "retries",
        {{"error", error}, {"applied-index", deps_.store->applied().value()}});
  }
  progress_.attempted = read_began_;
  source_->Report(progress_);
  Schedule(&StandbyReplicator::Read, pause);
}

void StandbyReplicator::Stop() {
  {
    const MutexLock lock(&mutex_);
    closed_ = true;
  }
  RunAndWait(loop_, [this] { lifetime_.End(); });
  source_->Cancel();
  RunAndWait(deps_.world->log, [] {});
  if (installed_.valid()) installed_.wait();
  RunAndWait(loop_, [] {});
}

}  // namespace strata::node
