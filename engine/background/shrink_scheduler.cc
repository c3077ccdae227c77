#include "engine/background/shrink_scheduler.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/format.h"

namespace strata::engine {
namespace {

// After this long without progress, a request ends and names the reader that is
// in the way, or the full disk.
constexpr Duration kPatience = std::chrono::seconds(30);
// The pause between checks on a reader that is in the way.
constexpr Duration kBlockedPause = std::chrono::milliseconds(100);
constexpr Duration kLeastPause = std::chrono::milliseconds(2);
// The minimum time from the end of a shrink to the next automatic one.
constexpr Duration kUnaskedPause = std::chrono::minutes(1);
// A reader is reported after this, and again whenever it is twice as old.
constexpr Duration kOldReader = std::chrono::seconds(10);
constexpr auto kShrinkBounds = DoublingBounds<13>(0.1);  // etcd's

int64_t Seconds(Duration duration) {
  return std::chrono::duration_cast<std::chrono::seconds>(duration).count();
}

Status BlockedError(const ShrinkProgress& at) {
  uint64_t id = 0;
  uint64_t bytes = 0;
  if (at.blocker) id = at.blocker->id;
  if (at.blocker) bytes = at.blocker->pinned_bytes;
  return Status(
      Code::kAborted,
      Format("the file has {} bytes, of which {} are in use; the reader of "
             "state {} has pinned {} of them for more than {} s",
             at.file_bytes, at.live_bytes, id, bytes, Seconds(kPatience)));
}

}  // namespace

ShrinkScheduler::ShrinkScheduler(Worker* worker, Backend* backend,
                                 MemtableFlusher* flusher,
                                 const ShrinkOptions& options, Logger* logger)
    : worker_(worker),
      backend_(backend),
      flusher_(flusher),
      options_(options),
      logger_(logger),
      durations_(kShrinkBounds) {}

void ShrinkScheduler::Add(Request request) {
  const MutexLock lock(&mutex_);
  if (closed_) {
    return worker_->loop()->Post([done = std::move(request.done)] {
      done(UnavailableError("the store is closed"));
    });
  }
  request.began = worker_->loop()->Now();
  requests_.push_back(std::make_shared<Request>(std::move(request)));
  Post();
}

void ShrinkScheduler::Post(Duration delay) {
  if (posted_) return;
  posted_ = true;
  worker_->Post(this, &ShrinkScheduler::Step, delay);
}

void ShrinkScheduler::MaybeBegin() {
  if (options_.free_fraction >= 1 || !flusher_->broken().ok()) return;
  const MutexLock lock(&mutex_);
  if (unasked_ || closed_) return;
  const BackendSizes sizes = backend_->Sizes();
  const uint64_t free =
      sizes.file_bytes - sizes.in_use_bytes + sizes.pending_bytes;
  const double share =
      static_cast<double>(free) / static_cast<double>(sizes.file_bytes + 1);
  if (free < options_.free_bytes || share < options_.free_fraction) return;
  if (worker_->loop()->Now() < next_unasked_) return;
  logger_->Info("the database file has much free space; shrinking it",
                {{"file-bytes", sizes.file_bytes}, {"free-bytes", free}});
  unasked_ = true;
  Post();
}

bool ShrinkScheduler::GoesOn() {
  const MutexLock lock(&mutex_);
  posted_ = false;
  std::erase_if(requests_, [this](const auto& request) REQUIRES(kWork) {
    if (!request->called_off) return false;
    worker_->CallAfter([request] {
      request->done(Status(Code::kCanceled, "shrinking was canceled"));
    });
    return true;
  });
  return unasked_ || !requests_.empty();
}

bool ShrinkScheduler::Purges() {
  if (purging_) return true;
  const MutexLock lock(&mutex_);
  for (const auto& request : requests_) {
    purging_ |= std::exchange(request->needs_purge, false);
  }
  return purging_;
}

void ShrinkScheduler::EndSteps() {
  backend_->EndShrink();
  moved_at_.reset();
  shown_.reset();
  purging_ = false;
}

void ShrinkScheduler::Step() {
  if (!GoesOn()) return EndSteps();
  if (const Status broken = flusher_->broken(); !broken.ok())
    return End(broken);
  const Time began = worker_->loop()->Now();
  if (!moved_at_) moved_at_ = began;
  const StatusOr<ShrinkProgress> step =
      Purges() ? backend_->PurgeStep(options_.step_bytes)
               : backend_->ShrinkStep(options_.step_bytes);
  const Status status = step.ok() ? flusher_->ShowBackend() : step.status();
  if (!status.ok()) return Fail(status);
  WatchReaders();
  const Time now = worker_->loop()->Now();
  if (!step->blocker) moved_at_ = now;
  Report(*step);
  if (step->done || now - *moved_at_ >= kPatience) return End(*step);
  const MutexLock lock(&mutex_);
  Post(step->blocker ? kBlockedPause : std::max(kLeastPause, now - began));
}

void ShrinkScheduler::Fail(const Status& status) {
  if (status.code() != Code::kResourceExhausted && backend_->Sync().ok()) {
    End(status);  // damage that a step met before it changed anything
  } else if (flusher_->Survives(status) &&
             worker_->loop()->Now() - *moved_at_ < kPatience) {
    const MutexLock lock(&mutex_);
    Post(flusher_->NextRetry());
  } else {
    End(status);
  }
}

void ShrinkScheduler::Report(const ShrinkProgress& progress) {
  if (!shown_) {
    // At worst it packs all pages, and then moves those beyond the new end.
    const uint64_t live = progress.live_bytes;
    const uint64_t free =
        progress.file_bytes - std::min(progress.file_bytes, live);
    shown_.emplace(logger_, "defragmenting", LongStep::Unit::kBytes,
                   live + std::min(live, free));
  }
  shown_->Set(progress.written_bytes);
  const MutexLock lock(&mutex_);
  for (const auto& request : requests_) {
    if (request->progress == nullptr) continue;
    ShrinkProgress own = progress;
    own.done &= !request->needs_purge;
    worker_->CallAfter([request, own] {
      if (!request->progress(own)) request->called_off = true;
    });
  }
}

void ShrinkScheduler::End(const StatusOr<ShrinkProgress>& end) {
  StatusOr<ShrinkProgress> result = end;
  if (end.ok() && !end->done) result = BlockedError(*end);
  if (result.ok()) {
    logger_->Info("shrank the database file",
                  {{"file-bytes", end->file_bytes},
                   {"live-bytes", end->live_bytes},
                   {"written-bytes", end->written_bytes}});
  } else if (flusher_->broken().ok()) {  // a broken store has reported it
    logger_->Warn("failed to shrink the database file",
                  {{"error", result.status()}});
  }
  EndSteps();
  const MutexLock lock(&mutex_);
  unasked_ = false;
  next_unasked_ = worker_->loop()->Now() + kUnaskedPause;
  if (end.ok()) Bump(&written_bytes_, end->written_bytes);
  for (const auto& request : std::exchange(requests_, {})) {
    if (request->needs_purge && result.ok()) {
      requests_.push_back(request);
      Post();
      continue;
    }
    durations_.AddSeconds(worker_->loop()->Now() - request->began);
    worker_->CallAfter([request, result] { request->done(result); });
  }
}

void ShrinkScheduler::Close() {
  const MutexLock lock(&mutex_);
  closed_ = true;
  for (const auto& request : std::exchange(requests_, {})) {
    worker_->CallAfter(
        [request] { request->done(UnavailableError("the store is closed")); });
  }
}

// --- readers ---

void ShrinkScheduler::WatchReaders() {
  const Time now = worker_->loop()->Now();
  const std::vector<OldView> views = backend_->OldViews();
  std::map<uint64_t, Reader> still;
  const MutexLock lock(&mutex_);
  for (const OldView& view : views) {
    Reader reader{.since = now, .report_at = now + kOldReader};
    if (auto known = readers_.find(view.id); known != readers_.end()) {
      reader = known->second;
    }
    reader.pinned_bytes = view.pinned_bytes;
    if (now >= reader.report_at) {
      logger_->Warn("a long-running reader prevents reuse of free pages",
                    {{"state", view.id},
                     {"seconds", Seconds(now - reader.since)},
                     {"pinned-bytes", view.pinned_bytes}});
      reader.report_at = now + (now - reader.since);
    }
    still.emplace(view.id, reader);
  }
  readers_ = std::move(still);
}

std::vector<OldReader> ShrinkScheduler::OldReaders(Duration age) const {
  const Time now = worker_->loop()->Now();
  std::vector<OldReader> old;
  const MutexLock lock(&mutex_);
  for (const auto& [id, reader] : readers_) {
    if (now - reader.since < age) continue;
    old.push_back({.id = id,
                   .age = now - reader.since,
                   .pinned_bytes = reader.pinned_bytes});
  }
  return old;
}

void ShrinkScheduler::Count(StoreStats* stats) const {
  stats->shrink = durations_.Read();
  stats->shrink_written_bytes = written_bytes_.load(std::memory_order_relaxed);
  const MutexLock lock(&mutex_);
  stats->shrinking = unasked_ || !requests_.empty();
  stats->readers = readers_.size();
}

}  // namespace strata::engine
