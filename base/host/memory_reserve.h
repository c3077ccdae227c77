#pragma once

#include <cstddef>
#include <cstdint>

// Memory that the process holds back, untouched, so that work in progress can
// finish when allocations begin to fail. Thread-safe and lock-free.
namespace strata {

inline constexpr size_t kMemoryReserveBytes = 16 << 20;

// Returns false if the reserve is not held and cannot be taken. If it is held,
// this costs one load.
bool HoldMemoryReserve();
void ReleaseMemoryReserve();

// Whether the process's limits allow `bytes` more right now.
bool HasMemoryFor(size_t bytes);

// RLIMIT_AS; UINT64_MAX if there is none.
uint64_t AddressSpaceLimit();

}  // namespace strata
