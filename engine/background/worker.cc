#include "engine/background/worker.h"

#include <utility>

namespace strata::engine {
namespace {

thread_local bool in_worker_callback = false;

}  // namespace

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

void Worker::AwaitCallbacks() {
  if (in_worker_callback) return;
  const MutexLock lock(&shared_->mutex);
  while (shared_->calling > 0) shared_->called.Wait(&shared_->mutex);
}

// Clang does not see that the role comes with the mutex.
WorkScope::WorkScope(std::shared_ptr<Worker::Shared> shared)
    NO_THREAD_SAFETY_ANALYSIS : shared_(std::move(shared)) {
  shared_->mutex.Lock();
}

WorkScope::~WorkScope() NO_THREAD_SAFETY_ANALYSIS {
  std::vector<Worker::Callback> callbacks;
  callbacks.swap(shared_->callbacks);
  if (!callbacks.empty()) ++shared_->calling;
  shared_->mutex.Unlock();
  if (callbacks.empty()) return;
  const bool nested = std::exchange(in_worker_callback, true);
  FaultDomain::Cleanup([&] {
    if (FaultDomain::CurrentIsBroken()) return;
    for (const Worker::Callback& callback : callbacks) callback();
  });
  callbacks.clear();
  in_worker_callback = nested;
  const MutexLock lock(&shared_->mutex);
  --shared_->calling;
  shared_->called.NotifyAll();
}

bool WorkScope::stopped() const {
  shared_->mutex.AssertHeld();
  return shared_->stopped || FaultDomain::CurrentIsBroken();
}

}  // namespace strata::engine
