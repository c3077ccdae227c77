#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "base/loop.h"
#include "base/mutex.h"

namespace strata::rpc {

// An asynchronous FIFO semaphore with `places` permits. Thread-safe.
class AsyncSemaphore {
 public:
  using Ticket = uint64_t;

  // Callbacks that had to wait run on `loop`, which outlives them.
  AsyncSemaphore(uint32_t places, Loop* loop) : places_(places), loop_(loop) {}

  // Calls `enter` when a permit is free, immediately or later. It returns false
  // to decline the permit; otherwise the caller must call Leave.
  Ticket Enter(std::function<bool()> enter);
  void Leave();
  // Cancels a wait. Its callback may already be scheduled.
  void GiveUp(Ticket ticket);

 private:
  const uint32_t places_;
  Loop* const loop_;
  Mutex mutex_;
  uint32_t taken_ GUARDED_BY(mutex_) = 0;
  Ticket last_ GUARDED_BY(mutex_) = 0;
  std::map<Ticket, std::function<bool()>> waiting_ GUARDED_BY(mutex_);
};

}  // namespace strata::rpc
