#ifndef STRATA_BASE_HOST_THREAD_CLOCK_H_
#define STRATA_BASE_HOST_THREAD_CLOCK_H_

#include <chrono>
#include <optional>

namespace strata {

// Identifies the CPU-time clock of one thread of this process.
enum class ThreadClock : int { kNone = 0 };

// Returns the CPU-time clock of the calling thread. Needs no system call.
ThreadClock CurrentThreadClock();

// The CPU time that the clock's thread has used, or nullopt if it cannot be
// read. Any thread. Costs a system call.
std::optional<std::chrono::nanoseconds> ReadThreadClock(ThreadClock thread);

}  // namespace strata

#endif  // STRATA_BASE_HOST_THREAD_CLOCK_H_
