#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "strata/types.h"

namespace strata {

// Monotonic time since an arbitrary start.
using Time = std::chrono::nanoseconds;

// An injected clock and executor. A loop runs posted functions one at a time,
// in the order they were posted; state that is bound to a loop needs no lock.
// Nothing outside base/ reads a clock, sleeps or starts a thread.
//
// ThreadedLoop (one thread) is the real one; SimLoop runs any number of loops
// in one thread on a clock that moves only when there is nothing left to do.
class Loop {
 public:
  // Captures of up to three pointers are stored without an allocation.
  using Function = std::move_only_function<void()>;
  using TimerId = uint64_t;

  virtual ~Loop() = default;

  // Any thread.
  virtual Time Now() const = 0;
  // Wall-clock nanoseconds since 1970; for display and file stamps only.
  virtual int64_t WallNow() const = 0;

  // Runs `function` on the loop, after the functions posted before. Any thread.
  virtual void Post(Function function) = 0;
  // Runs `function` on the loop once `delay` has passed. Any thread.
  virtual TimerId After(Duration delay, Function function) = 0;
  // The timer's function will not start any more if this is called on the loop;
  // from another thread it may be running. Unknown ids are ignored.
  virtual void Cancel(TimerId timer) = 0;
  // Whether the caller is on this loop.
  virtual bool InLoop() const = 0;
};

// kLow: when runnable threads outnumber the cores, the thread gets a third of a
// normal one's CPU time.
enum class ThreadPriority { kNormal, kLow };

// One thread, joined by the destructor after all posted functions have run;
// timers not yet due are dropped.
std::unique_ptr<Loop> NewThreadedLoop(
    const std::string& name, ThreadPriority priority = ThreadPriority::kNormal);

}  // namespace strata
