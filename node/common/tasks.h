#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"

namespace strata::node {

// Runs an object's functions on a loop that outlives the object. Declare it as
// the last member, so that it stops first. Thread-safe.
class Tasks {
 public:
  explicit Tasks(Loop* loop) : loop_(loop) {}
  ~Tasks() { Stop(); }

  // False if stopped.
  bool Post(Loop::Function function) {
    if (state_->stopped) return false;
    loop_->Post(Guarded(std::move(function)));
    return true;
  }
  void After(Duration delay, Loop::Function function) {
    if (!state_->stopped) loop_->After(delay, Guarded(std::move(function)));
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

  Loop::Function Guarded(Loop::Function function) const {
    return [state = state_, function = std::move(function)]() mutable {
      const MutexLock lock(&state->running);
      if (!state->stopped) function();
    };
  }

  Loop* const loop_;
  // Shared with the functions that wait on the loop.
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace strata::node
