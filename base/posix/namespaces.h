#pragma once

#include <cstdint>
#include <string>

#include "strata/types.h"

// What differs between the containers of one machine. Thread-safe.
namespace strata {

// The number that lsns(8) shows for this process; 0 without /proc.
uint64_t PidNamespace();
std::string HostName();
// How far this process's monotonic clock is ahead of the machine's. It is zero
// outside a time namespace, and without /proc.
Duration MonotonicOffset();

}  // namespace strata
