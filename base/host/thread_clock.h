#pragma once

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
