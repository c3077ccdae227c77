#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/host/fault_domain.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/thread_annotations.h"

namespace strata::engine {

// Held by the thread that does a store's background work, for clang to check:
//
//   void CompactStep() REQUIRES(kWork);
//   Revision swept_ GUARDED_BY(kWork);
//
// The role has no state and is shared by all stores: the analysis tells
// background work from other code, but not one store's work from another's.
class CAPABILITY("role") WorkRole {};
inline constexpr WorkRole kWork;

// The background work of one store: short steps on a loop, one at a time. Code
// that another thread runs in a WorkScope is work too; steps wait for it.
//
// No step survives a crash: work that must resume is recorded in the backend.
class Worker {
 public:
  using Callback = std::function<void()>;

  // `loop` outlives the worker, but may have steps that are not done by then.
  explicit Worker(Loop* loop)
      : loop_(loop), shared_(std::make_shared<Shared>()) {}
  // Waits for the step that is being done; no other begins.
  ~Worker() { Stop(); }
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  Loop* loop() const { return loop_; }

  // Has `object->*step` called on the loop, as work, unless Stop() comes first.
  // Any thread.
  template <typename Object>
  void Post(Object* object, void (Object::*step)(),
            Duration delay = Duration::zero());

  // Has `callback` called at the end of this step, when others may work again:
  // it may take long, and call or destroy the store.
  void CallAfter(Callback callback) REQUIRES(kWork);

  // No step begins after this returns. Must not be called from a step.
  void Stop() EXCLUDES(kWork);
  // Like Stop(), but called from work, which is then the last to run.
  void StopAfter() REQUIRES(kWork);
  // Waits until no other thread runs callbacks, so that the objects they use
  // may be destroyed. Returns immediately if called from a callback.
  void AwaitCallbacks() EXCLUDES(kWork);

 private:
  friend class WorkScope;

  // Posted steps reach the worker through this, or find it stopped.
  struct Shared {
    Mutex mutex;  // held while work runs
    bool stopped GUARDED_BY(mutex) = false;
    std::vector<Callback> callbacks GUARDED_BY(mutex);
    int calling GUARDED_BY(mutex) = 0;  // threads that run callbacks
    CondVar called;
  };

  Loop* const loop_;
  const std::shared_ptr<Shared> shared_;
};

// Runs the rest of the block as work. At the end, calls the callbacks queued
// with Worker::CallAfter.
class SCOPED_CAPABILITY WorkScope {
 public:
  explicit WorkScope(Worker* worker) ACQUIRE(kWork)
      : WorkScope(worker->shared_) {}
  ~WorkScope() RELEASE();
  WorkScope(const WorkScope&) = delete;
  WorkScope& operator=(const WorkScope&) = delete;

 private:
  friend class Worker;

  explicit WorkScope(std::shared_ptr<Worker::Shared> shared) ACQUIRE(kWork);
  bool stopped() const;

  const std::shared_ptr<Worker::Shared> shared_;
};

template <typename Object>
void Worker::Post(Object* object, void (Object::*step)(), Duration delay) {
  auto function = [shared = shared_, object, step] {
    const WorkScope work(shared);
    if (!work.stopped()) FaultDomain::Critical([&] { (object->*step)(); });
  };
  if (delay > Duration::zero()) {
    loop_->After(delay, std::move(function));
  } else {
    loop_->Post(std::move(function));
  }
}

}  // namespace strata::engine
