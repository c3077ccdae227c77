#include "base/host/memory_reserve.h"

#include <sys/mman.h>
#include <sys/resource.h>

#include <atomic>

namespace strata {
namespace {

// The limits belong to the process, so the reserve does too.
std::atomic<void*> memory_reserve = nullptr;

// Writable, so that it also counts for RLIMIT_DATA and strict overcommit.
void* MapAnonymous(size_t bytes) {
  void* const memory = mmap(nullptr, bytes, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  return memory == MAP_FAILED ? nullptr : memory;
}

void SetMemoryReserve(void* memory) {
  void* const old = memory_reserve.exchange(memory);
  if (old != nullptr) munmap(old, kMemoryReserveBytes);
}

}  // namespace

bool HoldMemoryReserve() {
  if (memory_reserve.load(std::memory_order_relaxed) != nullptr) return true;
  void* const memory = MapAnonymous(kMemoryReserveBytes);
  if (memory != nullptr) SetMemoryReserve(memory);
  return memory != nullptr;
}

void ReleaseMemoryReserve() { SetMemoryReserve(nullptr); }

bool HasMemoryFor(size_t bytes) {
  void* const memory = MapAnonymous(bytes);
  return memory != nullptr && munmap(memory, bytes) == 0;
}

uint64_t AddressSpaceLimit() {
  rlimit limit = {};
  return getrlimit(RLIMIT_AS, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

}  // namespace strata
