#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/shortage.h"
#include "base/status.h"

namespace strata::engine {

// A task for the helper or its owner, whichever is first, so the owner needs no
// thread. It never runs after the destructor, and may use the owner's stack.
class SharedTask {
 public:
  // `helper` may be null.
  SharedTask(Loop* helper, std::function<Status()> task) {
    state_->task = std::move(task);
    if (helper == nullptr) return;
    helper->Post([state = state_] { state->Run().IgnoreError(); });
  }
  ~SharedTask() {
    const MutexLock lock(&state_->mutex);
    state_->task = nullptr;
  }

  Status Finish() const { return state_->Run(); }

 private:
  struct State {
    Status Run() {
      const MutexLock lock(&mutex);
      if (task != nullptr) result = std::exchange(task, nullptr)();
      return result;
    }

    Mutex mutex;
    std::function<Status()> task GUARDED_BY(mutex);
    Status result GUARDED_BY(mutex) = OutOfMemoryError();  // if it throws
  };

  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace strata::engine
