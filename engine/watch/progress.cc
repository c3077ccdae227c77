#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/watch/hub_impl.h"

// Decides which watchers get a progress notification; take.cc gives it to them.
//
// A client resumes a watch after the last revision that it has seen. Say that
// its last event was at revision 10, and that only other keys have changed up
// to 500. After a compaction at 400, it could not resume at 11, although it has
// missed nothing. A notification of 500 lets it resume at 501.
namespace strata::engine {
namespace {

// The notifications for a compaction visit every watcher, so those of
// compactions in quick succession are combined.
constexpr Duration kCompactionReportPause = std::chrono::seconds(1);

}  // namespace

Loop::TimerId WatchHubImpl::RunLater(Duration delay,
                                     std::function<void(WatchHubImpl*)> task) {
  return feeder_->After(delay, [anchor = anchor_, task = std::move(task)] {
    const MutexLock lock(&anchor->mutex);
    if (anchor->hub != nullptr) task(anchor->hub);
  });
}

void WatchHubImpl::SetProgressTimer(Stream* stream) {
  const auto tenth =
      static_cast<uint64_t>(options_.progress_interval.count()) / 10;
  const Duration jitter(
      tenth == 0 ? 0 : static_cast<int64_t>(random_.Below(tenth)));
  stream->progress_timer =
      RunLater(options_.progress_interval + jitter,
               [weak = stream->weak_from_this()](WatchHubImpl* hub) {
                 if (const auto due = weak.lock()) {
                   hub->NotifyQuietWatchers(due.get());
                 }
               });
}

// Runs at each tick of the stream's progress timer. A watcher that got events
// since the last tick needs no progress notification.
void WatchHubImpl::NotifyQuietWatchers(Stream* stream) {
  Fed fed;
  {
    const MutexLock lock(&mutex_);
    if (stream->closed) return;
    for (const auto& [id, watcher] : stream->watchers) {
      if (std::exchange(watcher->quiet, true)) {
        SetProgressDue(watcher.get(), &fed);
      }
    }
    SetProgressTimer(stream);
  }
  Finish(&fed);
}

void WatchHubImpl::NoticeCompaction(Revision compacted) {
  // A progress notification with a revision before `compacted` would not let a
  // client resume. The feeder calls this again when it has fed more revisions.
  if (fed_ < compacted) return;
  compacted_ = compacted;
  if (std::exchange(compaction_due_, true)) return;
  const Duration delay =
      std::max(next_compaction_report_ - feeder_->Now(), Duration::zero());
  RunLater(delay, [](WatchHubImpl* hub) {
    Fed fed;
    {
      const MutexLock lock(&hub->mutex_);
      hub->compaction_due_ = false;
      hub->next_compaction_report_ =
          hub->feeder_->Now() + kCompactionReportPause;
      hub->NotifyWatchersBefore(hub->compacted_, &fed);
    }
    hub->Finish(&fed);
  });
}

void WatchHubImpl::ReportProgress(const std::function<void()>& done) {
  RunLater(Duration::zero(), [done](WatchHubImpl* hub) {
    Fed fed;
    {
      const MutexLock lock(&hub->mutex_);
      hub->progress_taken_ = done;
      hub->NotifyWatchersBefore(hub->fed_, &fed);
      hub->FinishReportIfTaken();
    }
    hub->Finish(&fed);
  });
}

void WatchHubImpl::NotifyWatchersBefore(Revision revision, Fed* fed) {
  for (const auto& stream : streams_) {
    // A stream without a progress timer has no watcher that wants progress
    // notifications.
    if (!stream->progress_timer.has_value()) continue;
    for (const auto& [id, watcher] : stream->watchers) {
      if (watcher->seen < revision) SetProgressDue(watcher.get(), fed);
    }
  }
}

void WatchHubImpl::SetProgressDue(Watcher* watcher, Fed* fed) {
  if (!watcher->progress_notify || watcher->behind) return;
  if (!watcher->progress_due) {
    watcher->stream->progress_due.push_back(watcher->id);
    watcher->progress_due = true;
    ++progress_due_;
  }
  Touch(watcher->stream, fed);
}

void WatchHubImpl::ClearProgressDue(Watcher* watcher) {
  if (!std::exchange(watcher->progress_due, false)) return;
  --progress_due_;
  FinishReportIfTaken();
}

// Calls the callback of ReportProgress once all notifications have been taken.
// The callback is posted, so that a stream that is being served on the feeder
// has written the last response before it runs.
void WatchHubImpl::FinishReportIfTaken() {
  if (progress_due_ > 0 || progress_taken_ == nullptr) return;
  feeder_->Post(std::exchange(progress_taken_, nullptr));
}

}  // namespace strata::engine
