#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"

namespace strata {

// Runs an object's functions on a loop that outlives the object, and drops
// those that are due after it has stopped. Declare it as the last member, so
// that it stops first. Thread-safe; Lifetime is cheaper for a single thread.
class Tasks {
 public:
  explicit Tasks(Loop* loop) : loop_(loop) {}
  ~Tasks() { Stop(); }
  Tasks(const Tasks&) = delete;
  Tasks& operator=(const Tasks&) = delete;

  // Returns a callback that calls `function` as a task: unless this has
  // stopped, and so that Stop waits for it. A task must not call it.
  template <typename Function>
  auto Guard(Function function) const {
    return [state = state_,
            function = std::move(function)](const auto&... arguments) mutable {
      const Running running(state.get());
      if (!state->stopped) function(arguments...);
    };
  }

  // False if stopped.
  template <typename Function>
  bool Post(Function function) const {
    if (stopped()) return false;
    loop_->Post(Guard(std::move(function)));
    return true;
  }
  // Returns the id for Loop::Cancel, which is 0 if stopped.
  template <typename Function>
  Loop::TimerId After(Duration delay, Function function) const {
    if (stopped()) return 0;
    return loop_->After(delay, Guard(std::move(function)));
  }

  // Returns a callback for any thread, which may outlive this object and the
  // loop. Unless this has stopped, it calls `post` at once, without waiting for
  // a task. `post` may use the owner, but only to post a task.
  template <typename Function>
  auto Relay(Function post) const {
    return [state = state_, post = std::move(post)](const auto& value) {
      const MutexLock lock(&state->relaying);
      if (!state->stopped) post(value);
    };
  }
  // Returns such a callback that posts `function` with a copy of its argument.
  template <typename Function>
  auto Bind(Function function) const {
    return Relay([this, function = std::move(function)](const auto& value) {
      this->Post([function, value] { function(value); });
    });
  }

  // No task starts after this returns. Waits for one that is running, unless it
  // is called on the loop, so a task may destroy its owner.
  void Stop() {
    {
      const MutexLock lock(&state_->relaying);
      state_->stopped = true;
    }
    // A task sets `busy` before it reads `stopped`, so either it is seen here
    // or it does nothing.
    if (!state_->busy || loop_->InLoop()) return;
    const MutexLock wait(&state_->running);
  }
  bool stopped() const { return state_->stopped; }

 private:
  struct State {
    Mutex running;
    Mutex relaying;                  // taken after the other
    std::atomic<bool> busy = false;  // written under `running`
    std::atomic<bool> stopped = false;
  };
  // Marks a task as running until it returns or throws.
  class Running {
   public:
    explicit Running(State* state) : state_(state), lock_(&state->running) {
      state_->busy = true;
    }
    ~Running() { state_->busy = false; }

   private:
    State* const state_;
    const MutexLock lock_;
  };

  Loop* const loop_;
  // Shared with the callbacks, which may outlive this object.
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace strata
