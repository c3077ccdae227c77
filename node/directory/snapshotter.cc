#include "node/directory/snapshotter.h"

#include <chrono>
#include <utility>

#include "base/limits.h"
#include "node/directory/data_dir.h"
#include "raft/shell/incoming_snapshot.h"

namespace strata::node {
namespace {

// Delay before retrying a failed snapshot that the cluster requested.
constexpr Duration kRetryPause = std::chrono::seconds(5);

}  // namespace

Snapshotter::Snapshotter(const NodeOptions& options, const NodeDeps& world,
                         Level level, engine::Store* store, Cluster* cluster,
                         Replicator* replicator, LogIndex last,
                         NodeCounters* counters)
    : directory_(DataPaths(options).snap),
      snapshot_count_(options.snapshot_count != 0 ? options.snapshot_count
                                                  : limits::kSnapshotCount),
      snapshot_bytes_(options.snapshot_bytes),
      catch_up_entries_(options.snapshot_catch_up_entries != 0
                            ? options.snapshot_catch_up_entries
                            : limits::kSnapshotCatchUpEntries),
      max_snapshots_(options.max_snapshots),
      level_(level),
      world_(world),
      store_(store),
      cluster_(cluster),
      replicator_(replicator),
      counters_(counters),
      last_(last) {}

bool Snapshotter::IsDue() const {
  const uint64_t bytes = counters_->log_bytes.load(std::memory_order_relaxed);
  if (cluster_->snapshots_wanted() != taken_) {
    return world_.loop->Now() >= retry_at_;
  }
  if (const LogIndex at = due_at_; last_ < at && at <= applied_) return true;
  return applied_ - last_ > snapshot_count_ ||
         (snapshot_bytes_ > 0 && bytes - last_bytes_ > snapshot_bytes_);
}

void Snapshotter::Installed(LogIndex index) {
  last_ = index;
  last_bytes_ = counters_->log_bytes.load(std::memory_order_relaxed);
}

void Snapshotter::Applied(LogIndex index, Term term) {
  applied_ = index;
  applied_term_ = term;
  if (IsDue()) TakeUnlessBusy();
}

void Snapshotter::TakeUnlessBusy() {
  {
    const MutexLock lock(&mutex_);
    if (busy_ || stopped_) return;
    busy_ = true;
  }
  TakeNow();
}

void Snapshotter::TakeNow() {
  Installed(applied_);
  const uint64_t wanted = cluster_->snapshots_wanted();
  Take({applied_, applied_term_, cluster_->membership(), cluster_->conf_state(),
        wanted, /*withholds_log=*/wanted != taken_});
}

void Snapshotter::Take(Point point) {
  auto shared = std::make_shared<const Point>(std::move(point));
  // The store holds at least the point's entries now, so a flush does too.
  store_->Flush([this, shared](const Status& flushed) {
    Status status = flushed;
    if (status.ok()) status = WriteFile(*shared);
    if (status.ok()) {
      status =
          raft::RemoveStaleSnapshots(world_.env, directory_, shared->index);
    }
    if (status.ok()) {
      world_.loop->Post([this, shared] { Record(shared); });
      return;
    }
    world_.logger->Warn("failed to take a raft snapshot",
                        {{"index", shared->index.value()}, {"error", status}});
    world_.loop->Post([this, shared, status] { Failed(*shared, status); });
  });
}

void Snapshotter::TakeLast(Wal* wal) {
  const auto point = std::make_shared<const Point>(Point{
      applied_, applied_term_, cluster_->membership(), cluster_->conf_state(),
      cluster_->snapshots_wanted(), /*withholds_log=*/wal == nullptr});
  Status status = wal != nullptr ? wal->StartSegment() : Status::Ok();
  if (status.ok()) status = WriteFile(*point);
  if (status.ok()) return Record(point);
  world_.logger->Warn("could not take a raft snapshot",
                      {{"index", applied_.value()}, {"error", status}});
}

Status Snapshotter::WriteFile(const Point& point) {
  const Time began = world_.loop->Now();
  const snapshot::RaftSnapshot snapshot = {
      .index = point.index,
      .term = point.term,
      .conf_state = point.conf_state,
      .data = snapshot::EncodeV2Store(point.membership, point.index)};
  const Time encoded = world_.loop->Now();
  RETURN_IF_ERROR(snapshot::WriteSnapFile(world_.env, directory_, snapshot));
  const Time written = world_.loop->Now();
  counters_->snap_encode.AddSeconds(encoded - began);
  counters_->snap_write.AddSeconds(written - encoded);
  counters_->snap_save.AddSeconds(written - began);
  return Status::Ok();
}

void Snapshotter::Record(const std::shared_ptr<const Point>& point) {
  const uint64_t index = point->index.value();
  const uint64_t kept = point->withholds_log ? 0 : catch_up_entries_;
  const LogIndex release = std::max(LogIndex(index > kept ? index - kept : 0),
                                    std::min(withheld_.load(), point->index));
  WalSnapshot record{.index = point->index, .term = point->term};
  if (level_.StoresConfState()) record.conf_state = point->conf_state;
  replicator_->SnapshotTaken(record, release, [this, point](Status status) {
    if (status.ok()) {
      status =
          snapshot::RemoveOldSnapFiles(world_.env, directory_, max_snapshots_);
    }
    Recorded(*point, status);
  });
}

void Snapshotter::Recorded(const Point& point, const Status& status) {
  // A stop closes the log first. The next start uses the previous snapshot.
  if (status.reason() == Reason::kStopped) return Failed(point, status);
  if (!status.ok()) {
    world_.logger->Warn("failed to record a raft snapshot",
                        {{"index", point.index.value()}, {"error", status}});
    return Failed(point, status);
  }
  world_.logger->Info("saved snapshot to disk",
                      {{"snapshot-index", point.index.value()}});
  taken_ = point.wanted;
  {
    const MutexLock lock(&mutex_);
    failure_ = Status::Ok();
  }
  // A snapshot requested during the last one does not wait for the next entry.
  if (cluster_->snapshots_wanted() != taken_ && !Stopped()) return TakeNow();
  Done();
}

void Snapshotter::Failed(const Point& point, const Status& status) {
  retry_at_ = world_.loop->Now() + kRetryPause;
  {
    const MutexLock lock(&mutex_);
    failure_ = status;
    failed_at_ = point.index;
  }
  Done();
}

Status Snapshotter::FailureFrom(LogIndex from) {
  const MutexLock lock(&mutex_);
  return failed_at_ >= from ? failure_ : Status::Ok();
}

bool Snapshotter::Stopped() {
  const MutexLock lock(&mutex_);
  return stopped_;
}

void Snapshotter::Done() {
  const MutexLock lock(&mutex_);
  busy_ = false;
  idle_.NotifyAll();
}

void Snapshotter::Stop() {
  MutexLock lock(&mutex_);
  stopped_ = true;
  while (busy_) idle_.Wait(&mutex_);
}

}  // namespace strata::node
