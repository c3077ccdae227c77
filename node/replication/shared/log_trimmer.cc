#include "node/replication/shared/log_trimmer.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>

#include "node/common/errors.h"
#include "snapshot/db_snapshot.h"

namespace strata::node {
namespace {

// A snapshot waits for this share of the database in the log, which bounds the
// bytes that snapshots write for each byte appended.
constexpr uint64_t kDatabaseShare = 2;
constexpr uint64_t kLeastShrinkage = 4 << 20;
constexpr Duration kShrinkSettleTime = std::chrono::seconds(1);
// An attempt may fill the database's disk for a moment, so the pause doubles.
constexpr Duration kShortestSnapshotPause = std::chrono::seconds(5);
constexpr Duration kLongestSnapshotPause = std::chrono::minutes(10);
constexpr Duration kClosePoll = std::chrono::milliseconds(50);

}  // namespace

// A snapshot has the free pages too, until the file shrinks.
uint64_t LogTrimmer::StoreBytes() const {
  const engine::BackendSizes sizes = context_->deps.store->Sizes();
  return sizes.file_bytes + sizes.saved_bytes;
}

bool LogTrimmer::HasShrunk() const {
  const uint64_t bytes = StoreBytes();
  return measured_bytes_ >= bytes + std::max(bytes, kLeastShrinkage);
}

bool LogTrimmer::IsDue() const {
  if (running_ || !context_->trouble.ok() ||
      context_->loop->Now() < retry_at_) {
    return false;
  }
  const uint64_t applied = context_->applied;
  const uint64_t covered = context_->state.snapshot_index().value();
  if (HasShrunk()) return true;
  if (applied <= covered) return false;
  const SharedDeps& deps = context_->deps;
  const engine::BackendSizes sizes = deps.store->Sizes();
  const bool many = deps.options->announce &&
                    applied - covered >= deps.options->snapshot_count;
  return context_->state.bytes_since_snapshot() >=
         std::max(many ? 1 : deps.options->snapshot_bytes,
                  (sizes.in_use_bytes + sizes.saved_bytes) / kDatabaseShare);
}

// A file shrinks in steps. A snapshot between two of them would include free
// pages, and pin pages that the next step has to release.
void LogTrimmer::TrackShrinking() {
  if (!HasShrunk()) {
    least_bytes_ = UINT64_MAX;
    settled_at_ = Time();
  } else if (const uint64_t bytes = StoreBytes(); bytes < least_bytes_) {
    least_bytes_ = bytes;
    settled_at_ = context_->loop->Now() + kShrinkSettleTime;
  }
}

void LogTrimmer::Tick(bool closing) {
  if (context_->state.snapshot_index() > measured_) {
    measured_ = context_->state.snapshot_index();
    measured_bytes_ = StoreBytes();
  } else if (measured_ == LogIndex()) {
    // The seed or the log has held that much.
    measured_bytes_ = std::max(measured_bytes_, StoreBytes());
  }
  TrackShrinking();
  if (!closing && context_->loop->Now() < settled_at_) return;
  if (!context_->leading || !IsDue()) return;
  running_ = true;
  thread_.Run([this] { return Store(); },
              [this, bytes = StoreBytes(),
               shrunk = HasShrunk()](const StatusOr<LogIndex>& stored) {
                if (!stored.ok()) return Finish(stored.status());
                measured_ = *stored;
                measured_bytes_ = bytes;
                Report(*stored, /*keeps_margin=*/!shrunk);
              });
}

StatusOr<LogIndex> LogTrimmer::Store() const {
  engine::Store* const store = context_->deps.store;
  const auto flushed = std::make_shared<std::promise<Status>>();
  std::future<Status> flush = flushed->get_future();
  store->Flush([flushed](const Status& status) { flushed->set_value(status); });
  // On a full disk the flush is retried until the store closes, which happens
  // only after this thread has ended.
  while (flush.wait_for(kClosePoll) != std::future_status::ready) {
    if (context_->closed()) return errors::Stopped();
  }
  RETURN_IF_ERROR(flush.get());
  ASSIGN_OR_RETURN(const auto image, store->Image());
  RETURN_IF_ERROR(context_->log.StoreSnapshot(
      image->applied().value(), [&](const Replication::Sink& sink) {
        return snapshot::StreamDbSnapshot(
            [&](const snapshot::ByteSink& bytes) {
              return image->Write(bytes);
            },
            sink);
      }));
  return image->applied();
}

// The entry at the earlier snapshot stays, as instances verify it.
void LogTrimmer::Report(LogIndex stored, bool keeps_margin) {
  context_->logger->Info("stored a snapshot in the replication log",
                         {{"index", stored.value()}});
  const uint64_t keep =
      (keeps_margin ? std::min(context_->state.snapshot_index(), stored)
                    : stored)
          .value();
  appender_->Add(
      {.kind = Envelope::Kind::kSnapshotStored, .basis = stored},
      [this, keep](const Status& reported) {
        if (!reported.ok() || keep <= 1) return Finish(reported);
        thread_.Run(
            [log = &context_->log, keep] { return log->Trim(keep - 1); },
            [this](const Status& trimmed) { Finish(trimmed); });
      });
}

void LogTrimmer::Finish(const Status& status) {
  running_ = false;
  if (status.ok()) pause_ = Duration::zero();
  if (status.ok() || context_->stopped) return;
  pause_ =
      std::clamp(2 * pause_, kShortestSnapshotPause, kLongestSnapshotPause);
  retry_at_ = context_->loop->Now() + pause_;
  context_->logger->Warn(
      "cannot store a snapshot and trim the replication log; will retry",
      {{"error", status}, {"pause-seconds", pause_ / std::chrono::seconds(1)}});
}

}  // namespace strata::node
