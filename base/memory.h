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
  for (size_t at = 0; at < bytes; at += kLineBytes) {
    __builtin_prefetch(static_cast<const char*>(begin) + at);
    // Without this gcc takes a function that only prefetches for one without
    // effect, and removes the calls to it.
    asm volatile("");
  }
}

// Bytes of memory that the process could get now without swapping, caches that
// can be dropped included: what the machine has, or what the limits of a
// container leave, if that is less. 0 if the machine does not tell. `root` is
// put before the paths of the kernel's files.
uint64_t AvailableMemoryBytes(const std::string& root = "");

// The machine's, out of the text of /proc/meminfo.
uint64_t ParseAvailableMemory(std::string_view meminfo);

}  // namespace strata

#endif  // STRATA_BASE_MEMORY_H_
