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

void WatchHubImpl::SetProgressTimer(Stream* stream) {
  const auto tenth =
      static_cast<uint64_t>(options_.progress_interval.count()) / 10;
  const Duration jitter(
      tenth == 0 ? 0 : static_cast<int64_t>(random_.Below(tenth)));
  stream->progress_timer =
      tasks_.After(options_.progress_interval + jitter,
                   [this, weak = stream->weak_from_this()] {
                     if (const auto due = weak.lock()) {
                       NotifyQuietWatchers(due.get());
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
  tasks_.After(delay, [this] {
    Fed fed;
    {
      const MutexLock lock(&mutex_);
      compaction_due_ = false;
      next_compaction_report_ = feeder_->Now() + kCompactionReportPause;
      NotifyWatchersBefore(compacted_, &fed);
    }
    Finish(&fed);
  });
}

void WatchHubImpl::ReportProgress(const std::function<void()>& done) {
  tasks_.After(Duration::zero(), [this, done] {
    Fed fed;
    {
      const MutexLock lock(&mutex_);
      progress_taken_ = done;
      NotifyWatchersBefore(fed_, &fed);
      FinishReportIfTaken();
    }
    Finish(&fed);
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
