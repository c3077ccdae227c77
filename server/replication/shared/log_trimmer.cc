#include "server/replication/shared/log_trimmer.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>

#include "server/errors.h"
#include "snapshot/db_snapshot.h"

namespace strata::server {
namespace {

// A snapshot waits for this share of the database in the log, which bounds the
// bytes that snapshots write for each byte appended.
constexpr uint64_t kDatabaseShare = 4;
constexpr Duration kSnapshotPause = std::chrono::seconds(5);
constexpr Duration kClosePoll = std::chrono::milliseconds(50);

}  // namespace

bool LogTrimmer::IsDue() const {
  if (running_ || !context_->trouble.ok() ||
      context_->loop->Now() < retry_at_) {
    return false;
  }
  const uint64_t applied = context_->applied;
  const uint64_t covered = context_->state.snapshot_index().value();
  if (applied <= covered) return false;
  const SharedDeps& deps = context_->deps;
  const engine::BackendSizes sizes = deps.store->Sizes();
  // Servers announce themselves, so even an idle log gains many small entries.
  const bool many = deps.options->announce &&
                    applied - covered >= deps.options->snapshot_count;
  return context_->state.bytes_since_snapshot() >=
         std::max(many ? 1 : deps.options->snapshot_bytes,
                  (sizes.in_use_bytes + sizes.saved_bytes) / kDatabaseShare);
}

void LogTrimmer::Tick() {
  if (!context_->leading || !IsDue()) return;
  running_ = true;
  thread_.Run([this] { return Store(); },
              [this](const StatusOr<LogIndex>& stored) {
                if (!stored.ok()) return Finish(stored.status());
                Report(*stored);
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
void LogTrimmer::Report(LogIndex stored) {
  context_->logger->Info("stored a snapshot in the replication log",
                         {{"index", stored.value()}});
  const uint64_t keep =
      std::min(context_->state.snapshot_index(), stored).value();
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
  if (status.ok() || context_->stopped) return;
  retry_at_ = context_->loop->Now() + kSnapshotPause;
  context_->logger->Warn(
      "cannot store a snapshot and trim the replication log; will retry",
      {{"error", status}});
}

}  // namespace strata::server
