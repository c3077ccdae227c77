#pragma once

#include <functional>
#include <thread>

#include "base/host/fault_domain.h"
#include "base/status.h"

namespace strata {

// Starts a thread in `domain`, which may be null. It blocks all signals but
// those that its own instructions raise. Throws as std::thread does.
std::thread StartThread(FaultDomain* domain, std::function<void()> body);

// Returns the result of `job`, which runs on a new thread of `domain`. Unlike
// the caller, that thread can be left behind in a shortage: the domain is then
// broken. So `job` must own what it uses. Does not throw.
Status RunInDomain(FaultDomain* domain, std::function<Status()> job);

inline constexpr char kCannotStartThread[] = "cannot start a thread";
Status NoThreadError();
// For a constructor that lacks a thread or a descriptor. RunInDomain returns it
// as an error, and leaves the domain intact.
[[noreturn]] void ThrowSystemError(int error_number, const char* what);

// For the code around a store, which has no Loop.
Duration MonotonicNow();
int64_t SystemWallNow();  // as Loop::WallNow
void SleepFor(Duration duration);

}  // namespace strata
