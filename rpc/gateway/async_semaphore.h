#ifndef STRATA_RPC_GATEWAY_ASYNC_SEMAPHORE_H_
#define STRATA_RPC_GATEWAY_ASYNC_SEMAPHORE_H_

#include <cstdint>
#include <functional>
#include <map>

#include "base/loop.h"
#include "base/mutex.h"

namespace strata::rpc {

// Lets so many in at a time; the others wait, the first one first. Thread-safe.
class AsyncSemaphore {
 public:
  using Ticket = uint64_t;

  // Who has waited enters on `loop`, which outlives them.
  AsyncSemaphore(uint32_t places, Loop* loop) : places_(places), loop_(loop) {}

  // Calls `enter` when there is a place, at once or later. False from it: it is
  // not wanted any more. Who took it leaves it.
  Ticket Enter(std::function<bool()> enter);
  void Leave();
  // Who still waits with this ticket goes; it may be on its way in already.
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

#endif  // STRATA_RPC_GATEWAY_ASYNC_SEMAPHORE_H_
