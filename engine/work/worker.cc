#include "engine/work/worker.h"

#include <utility>

namespace strata::engine {

void Worker::CallAfter(Callback callback) {
  shared_->mutex.AssertHeld();
  shared_->callbacks.push_back(std::move(callback));
}

void Worker::Stop() {
  const MutexLock lock(&shared_->mutex);
  shared_->stopped = true;
}

void Worker::StopAfter() {
  shared_->mutex.AssertHeld();
  shared_->stopped = true;
}

// Clang does not see that the role comes with the mutex.
WorkScope::WorkScope(std::shared_ptr<Worker::Shared> shared)
    NO_THREAD_SAFETY_ANALYSIS : shared_(std::move(shared)) {
  shared_->mutex.Lock();
}

WorkScope::~WorkScope() NO_THREAD_SAFETY_ANALYSIS {
  std::vector<Worker::Callback> callbacks;
  callbacks.swap(shared_->callbacks);
  shared_->mutex.Unlock();
  for (const Worker::Callback& callback : callbacks) callback();
}

bool WorkScope::stopped() const {
  shared_->mutex.AssertHeld();
  return shared_->stopped;
}

}  // namespace strata::engine
