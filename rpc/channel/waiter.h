#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/host/reply.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"

namespace strata::client {

// Blocks a thread until a callback receives its result:
//
//   Waiter<std::string> waiter;
//   channel->Call(method, request, settings, waiter.taker());
//   return waiter.Wait();
template <typename T>
class Waiter {
 public:
  // To be called once, on any thread.
  std::function<void(StatusOr<T>)> taker() {
    return
        [reply = reply_](StatusOr<T> result) { reply->Set(std::move(result)); };
  }

  StatusOr<T> Wait() { return reply_->Take(); }

 private:
  const std::shared_ptr<Reply<StatusOr<T>>> reply_ =
      std::make_shared<Reply<StatusOr<T>>>();
};

// Runs `function` on the loop and waits for it. Any thread.
inline void RunOnLoop(Loop* loop, const std::function<void()>& function) {
  if (loop->InLoop()) return function();
  Waiter<bool> waiter;
  loop->Post([&function, taker = waiter.taker()] {
    function();
    taker(true);
  });
  FaultDomain::AwaitBorrower([&] { waiter.Wait().status().IgnoreError(); });
}

}  // namespace strata::client
