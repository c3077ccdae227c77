#include "library/c/poller.h"

#include <algorithm>
#include <chrono>

#include "base/loop/timer_queue.h"

namespace strata::c {
namespace {

Status PollerFreedError() {
  return Status(Code::kCanceled, "the poller was freed");
}

}  // namespace

std::function<void()> Poller::Reporter(uint64_t tag) {
  return [self = shared_from_this(),
          node = std::make_shared<std::list<uint64_t>>(1, tag)] {
    const MutexLock lock(&self->mutex_);
    const bool was_empty = self->ready_.empty();
    self->ready_.splice(self->ready_.end(), *node);
    if (was_empty) self->Changed();
  };
}

void Poller::ReportSoon(uint64_t tag) {
  constexpr Duration kPause = std::chrono::milliseconds(20);
  const MutexLock lock(&mutex_);
  if (delayed_.empty()) delayed_until_ = clock_->Now() + kPause;
  delayed_.push_back(tag);
  if (ready_.empty()) Changed();
}

StatusOr<size_t> Poller::Wait(Duration timeout, std::span<uint64_t> tags) {
  const Time deadline = clock_->Now() + BoundedDelay(timeout);
  const MutexLock lock(&mutex_);
  for (;;) {
    if (freed_) return PollerFreedError();
    const Time now = clock_->Now();
    if (now >= delayed_until_) ready_.splice(ready_.end(), delayed_);
    if (!ready_.empty() || now >= deadline) break;
    const Time until =
        delayed_.empty() ? deadline : std::min(deadline, delayed_until_);
    changed_.WaitFor(&mutex_, until - now);
  }
  size_t count = 0;
  for (; count < tags.size() && !ready_.empty(); ready_.pop_front()) {
    tags[count++] = ready_.front();
  }
  SetDescriptor();
  return count;
}

StatusOr<int> Poller::Descriptor() {
  const MutexLock lock(&mutex_);
  if (freed_) return PollerFreedError();
  if (descriptor_ == nullptr) {
    ASSIGN_OR_RETURN(descriptor_, TimerDescriptor::New());
    SetDescriptor();
  }
  return descriptor_->get();
}

void Poller::Changed() {
  changed_.NotifyAll();
  SetDescriptor();
}

void Poller::SetDescriptor() {
  if (descriptor_ == nullptr) return;
  if (!ready_.empty()) return descriptor_->Set(Time());
  descriptor_->Set(delayed_.empty() ? Time::max() : delayed_until_);
}

void Poller::OnFree() {
  const MutexLock lock(&mutex_);
  freed_ = true;
  descriptor_.reset();
  changed_.NotifyAll();
}

}  // namespace strata::c
