#include "library/client/watcher.h"

#include <utility>

#include "base/loop/timer_queue.h"

namespace strata::client {
namespace {

// Limits of the reader's buffer. A single larger response is still accepted.
constexpr size_t kWaitingBytes = 1 << 20;
constexpr size_t kWaitingBatches = 1000;

}  // namespace

StatusOr<std::optional<WatchUpdate>> Watcher::Next(Duration timeout) {
  const MutexLock lock(&mutex_);
  while (batches_.empty() && end_.ok() && !stopped_ &&
         timeout > Duration::zero() &&
         changed_.WaitFor(&mutex_, BoundedDelay(timeout))) {
  }
  if (stopped_) return std::optional<WatchUpdate>();
  if (!batches_.empty()) {
    std::optional<WatchUpdate> batch = std::move(batches_.front());
    batches_.pop_front();
    bytes_ -= batch->bytes->size();
    return batch;
  }
  if (!end_.ok()) return end_;
  asked_ = true;
  return std::optional<WatchUpdate>();
}

void Watcher::Stop() {
  const MutexLock lock(&mutex_);
  stopped_ = true;
  batches_.clear();
  changed_.NotifyAll();
}

Revision Watcher::compact_revision() const {
  const MutexLock lock(&mutex_);
  return compact_revision_;
}

bool Watcher::TakeWakeUp() {
  const MutexLock lock(&mutex_);
  if (!rests_ || !batches_.empty()) return false;
  rests_ = false;
  return true;
}

void Watcher::NotifyOnce(const std::function<void()>& on_ready) {
  const MutexLock lock(&mutex_);
  const bool ready = !batches_.empty() || !end_.ok();
  notify_once_ = ready ? nullptr : on_ready;
  if (ready && on_ready != nullptr) on_ready();
}

bool Watcher::Wake() {
  if (notify_once_ != nullptr) std::exchange(notify_once_, nullptr)();
  changed_.NotifyAll();
  return std::exchange(asked_, false) && on_ready_ != nullptr;
}

void Watcher::Attach(Watches* watches) {
  id_ = watches->Add(spec_,
                     [self = shared_from_this(), watches](WatchUpdate update) {
                       self->Take(watches, std::move(update));
                       return true;
                     });
}

void Watcher::Detach(Watches* watches) {
  if (auto spec = watches->Remove(id_)) spec_ = std::move(*spec);
}

void Watcher::Take(Watches* watches, WatchUpdate update) {
  using Kind = WatchUpdate::Kind;
  const Kind kind = update.kind;
  if (kind == Kind::kCanceled) return End(update.status, update.compacted);
  if (kind == Kind::kInterrupted || kind == Kind::kSynced) return;
  if (kind == Kind::kCreated && std::exchange(created_, true)) return;
  bool full = false;
  bool call = false;
  {
    const MutexLock lock(&mutex_);
    if (stopped_) return;
    bytes_ += update.bytes->size();
    batches_.push_back(std::move(update));
    full = bytes_ >= kWaitingBytes || batches_.size() >= kWaitingBatches;
    rests_ = full;
    call = Wake();
  }
  if (full) Detach(watches);
  if (call) on_ready_();  // may destroy `watches`
}

void Watcher::End(const Status& why, Revision compact_revision) {
  bool call = false;
  {
    const MutexLock lock(&mutex_);
    if (!end_.ok()) return;
    end_ = why;
    compact_revision_ = compact_revision;
    call = Wake();
  }
  if (call) on_ready_();
}

}  // namespace strata::client
