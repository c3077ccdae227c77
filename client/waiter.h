#ifndef STRATA_CLIENT_WAITER_H_
#define STRATA_CLIENT_WAITER_H_

#include <functional>
#include <optional>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"

namespace strata::client {

// Where a thread waits for what a callback takes:
//
//   Waiter<std::string> waiter;
//   channel->Call(method, request, terms, waiter.taker());
//   return waiter.Wait();
template <typename T>
class Waiter {
 public:
  // To be called once, on any thread.
  std::function<void(StatusOr<T>)> taker() {
    return [this](StatusOr<T> result) {
      // Notified under the lock: whoever waits may be gone right after it.
      const MutexLock lock(&mutex_);
      result_.emplace(std::move(result));
      ended_.Notify();
    };
  }

  StatusOr<T> Wait() {
    const MutexLock lock(&mutex_);
    while (!result_.has_value()) ended_.Wait(&mutex_);
    return std::move(*result_);
  }

 private:
  Mutex mutex_;
  CondVar ended_;
  std::optional<StatusOr<T>> result_ GUARDED_BY(mutex_);
};

// Runs `function` on the loop and waits for it. Any thread.
inline void RunOnLoop(Loop* loop, const std::function<void()>& function) {
  if (loop->InLoop()) return function();
  Waiter<bool> waiter;
  loop->Post([&function, taker = waiter.taker()] {
    function();
    taker(true);
  });
  waiter.Wait().status().IgnoreError();
}

}  // namespace strata::client

#endif  // STRATA_CLIENT_WAITER_H_
