#ifndef STRATA_BASE_MEMORY_H_
#define STRATA_BASE_MEMORY_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace strata {

struct FreeLargeBuffer {
  void operator()(char* bytes) const;
};
using LargeBuffer = std::unique_ptr<char[], FreeLargeBuffer>;

// Memory that will be filled at once, in large pages where the system has them:
// the first touch of 64 MB costs 32 faults then, not 16,384. Its content is not
// set.
LargeBuffer NewLargeBuffer(size_t size);

// Asks the processor to bring these bytes into its cache, without waiting. It
// does no harm if they are not mapped.
inline void PrefetchLines(const void* begin, size_t bytes) {
  constexpr size_t kLineBytes = 64;
  const auto address = reinterpret_cast<uintptr_t>(begin);
  for (size_t at = 0; at < bytes; at += kLineBytes) {
    // Added as integers, because `begin` may be null.
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    __builtin_prefetch(reinterpret_cast<const void*>(address + at));
    // Without this gcc takes a function that only prefetches for one without
    // effect, and removes the calls to it.
    asm volatile("");
  }
}

// Bytes of memory that the process may use: the machine's total, or the lowest
// limit of its control group and the groups above it (v1 or v2). It does not
// depend on what is in use at the moment, so budgets are derived from it. 0 if
// unknown. `root` is put before the paths of the kernel's files.
uint64_t AvailableMemoryBytes(const std::string& root = "");

// Bytes of that memory that the process could get right now without swapping,
// including caches that can be dropped. Only for decisions about this moment.
uint64_t FreeMemoryBytes(const std::string& root = "");

// MemAvailable in bytes, from the text of /proc/meminfo; 0 if it is missing.
uint64_t ParseAvailableMemory(std::string_view meminfo);

}  // namespace strata

#endif  // STRATA_BASE_MEMORY_H_
