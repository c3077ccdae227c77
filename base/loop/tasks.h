#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"

namespace strata {

// Runs an object's functions on a loop that outlives the object. Declare it as
// the last member, so that it stops first. Thread-safe.
class Tasks {
 public:
  explicit Tasks(Loop* loop) : loop_(loop) {}
  ~Tasks() { Stop(); }
  Tasks(const Tasks&) = delete;
  Tasks& operator=(const Tasks&) = delete;

  // False if stopped.
  template <typename Function>
  bool Post(Function function) {
    if (state_->stopped) return false;
    loop_->Post(Guarded(std::move(function)));
    return true;
  }
  // Returns the id for Loop::Cancel, which is 0 if stopped.
  template <typename Function>
  Loop::TimerId After(Duration delay, Function function) {
    if (state_->stopped) return 0;
    return loop_->After(delay, Guarded(std::move(function)));
  }
  // No function runs after this returns. Must not be called by one of them.
  void Stop() {
    state_->stopped = true;
    const MutexLock wait(&state_->running);
  }

 private:
  struct State {
    Mutex running;
    std::atomic<bool> stopped = false;
  };

  // A template, so that a function that captures one pointer does not allocate.
  template <typename Function>
  Loop::Function Guarded(Function function) const {
    return [state = state_, function = std::move(function)]() mutable {
      const MutexLock lock(&state->running);
      if (!state->stopped) function();
    };
  }

  Loop* const loop_;
  // Shared with the functions that wait on the loop.
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace strata
