#pragma once

#include <memory>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"

namespace strata::node::rejoin {

// Runs an object's callbacks on its loop, and drops those that are due after
// the strand is destroyed. Destroy it on the loop, or while the loop is idle.
class Strand {
 public:
  explicit Strand(Loop* loop) : state_(std::make_shared<State>(loop)) {}
  ~Strand() {
    const MutexLock lock(&state_->mutex);
    state_->loop = nullptr;
  }
  Strand(const Strand&) = delete;
  Strand& operator=(const Strand&) = delete;

  // Any thread.
  void After(Duration delay, Loop::Function function) const {
    Schedule(state_, delay, std::move(function));
  }
  void Post(Loop::Function function) const {
    After(Duration::zero(), std::move(function));
  }

  // Returns a callback for any thread, which may outlive the strand and the
  // loop. It posts `function` with a copy of its argument.
  template <typename Function>
  auto Bind(Function function) const {
    return [state = state_, function = std::move(function)](const auto& value) {
      Schedule(state, Duration::zero(), [function, value] { function(value); });
    };
  }

 private:
  struct State {
    explicit State(Loop* open) : loop(open) {}
    bool IsOpen() {
      const MutexLock lock(&mutex);
      return loop != nullptr;
    }

    Mutex mutex;
    Loop* loop GUARDED_BY(mutex);  // null once the strand is destroyed
  };

  static void Schedule(const std::shared_ptr<State>& state, Duration delay,
                       Loop::Function function) {
    Loop::Function guarded = [state, function = std::move(function)]() mutable {
      if (state->IsOpen()) function();
    };
    const MutexLock lock(&state->mutex);
    if (state->loop == nullptr) return;
    if (delay == Duration::zero()) return state->loop->Post(std::move(guarded));
    state->loop->After(delay, std::move(guarded));
  }

  const std::shared_ptr<State> state_;  // shared with pending callbacks
};

}  // namespace strata::node::rejoin
