#include "rpc/client/store/watcher.h"

#include <utility>

#include "base/loop/timer_queue.h"

namespace strata::client {
namespace {

// What waits for a reader. One answer may be longer: it is taken whole.
constexpr size_t kWaitingBytes = 1 << 20;
constexpr size_t kWaitingBatches = 1000;

size_t SizeOf(const WatchBatch& batch) {
  return batch.bytes == nullptr ? 0 : batch.bytes->size();
}

}  // namespace

StatusOr<std::optional<WatchBatch>> Watcher::Next(Duration timeout) {
  const MutexLock lock(&mutex_);
  while (batches_.empty() && end_.ok() && !stopped_ &&
         timeout > Duration::zero() &&
         changed_.WaitFor(&mutex_, BoundedDelay(timeout))) {
  }
  if (stopped_) return std::optional<WatchBatch>();
  if (!batches_.empty()) {
    std::optional<WatchBatch> batch = std::move(batches_.front());
    batches_.pop_front();
    bytes_ -= SizeOf(*batch);
    return batch;
  }
  if (!end_.ok()) return end_;
  asked_ = true;
  return std::optional<WatchBatch>();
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

bool Watcher::Wake() {
  changed_.NotifyAll();
  return std::exchange(asked_, false) && on_ready_ != nullptr;
}

bool Watcher::Add(WatchBatch batch) {
  bool room = true;
  bool call = false;
  {
    const MutexLock lock(&mutex_);
    if (stopped_) return true;
    bytes_ += SizeOf(batch);
    batches_.push_back(std::move(batch));
    room = bytes_ < kWaitingBytes && batches_.size() < kWaitingBatches;
    call = Wake();
  }
  if (call) on_ready_();
  return room;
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

bool Watcher::Rest() {
  const MutexLock lock(&mutex_);
  rests_ = !batches_.empty();
  return rests_;
}

}  // namespace strata::client
