#pragma once

#include <cstdint>
#include <functional>

#include "base/testing/sim_loop.h"

// Runs code that has threads and blocking calls, such as the public Db, on a
// SimWorld. A program that links this gets its own versions of the C library's
// functions for threads, waits, clocks and random bytes, so the code under test
// is exactly what is shipped.
//
// The threads are real, but only one runs at a time. Each turn of a thread is a
// function of the world, which ends when the thread would block. So the seed
// decides the order of the threads, and a wait takes no real time:
//
//   thread: db->Put(...)  waits for a reply     its turn ends
//   world:  a member's loop applies the put     and notifies the reply
//   world:  a timer, some microseconds later    the thread's next turn
namespace strata::whole {

struct SimHostOptions {
  uint64_t seed = 1;
  // One in this many attempts to lock a mutex makes the thread yield to others;
  // 0 means never. If this is set, functions that the simulator runs on its own
  // thread must not use the mutexes of the simulated threads.
  uint64_t preempt_one_in = 0;
};

// Runs `body` on a thread of the simulated host, and the world with it. Returns
// false if `body` has not returned after `patience` of simulated time. Call it
// once in a process, which must have no other thread, and then exit.
bool RunOnSimHost(SimWorld* world, const SimHostOptions& options,
                  Duration patience, const std::function<void()>& body);

// Sets the host's wall clock this far ahead of the world's. Timers and the
// monotonic clock do not notice.
void SetHostClockOffset(Duration offset);

}  // namespace strata::whole
