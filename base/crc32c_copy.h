#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace strata::crc32c {

// Copies `size` bytes, and returns Extend(crc, the copy), even if the source
// changes concurrently. Inline, for the short parts that each read verifies.
[[gnu::always_inline]] inline uint32_t CopyAndExtend(uint32_t crc,
                                                     const char* from,
                                                     size_t size, char* to) {
#if defined(__x86_64__)
  if (size >= 4 && size <= 512 && __builtin_cpu_supports("sse4.2")) {
    // Assembly, because the intrinsics cannot be inlined into portable code.
    // Each word is also an output, so that the compiler cannot load it twice.
    uint64_t sum = ~crc;
    size_t at = 0;
    const auto add_four = [&]() __attribute__((always_inline)) {
      uint32_t word = LoadLittle32(from + at);
      asm volatile("crc32l %1, %k0" : "+r"(sum), "+r"(word));
      StoreLittle32(to + at, word);
      at += 4;
    };
    add_four();  // aligns the rest of a part that begins with its checksum
#pragma GCC unroll 4
    for (; at + 8 <= size; at += 8) {
      uint64_t word = LoadLittle64(from + at);
      asm volatile("crc32q %1, %0" : "+r"(sum), "+r"(word));
      StoreLittle64(to + at, word);
    }
    if (at + 4 <= size) add_four();
    for (; at < size; ++at) {
      char byte = from[at];
      asm volatile("crc32b %1, %k0" : "+r"(sum), "+r"(byte));
      to[at] = byte;
    }
    return ~static_cast<uint32_t>(sum);
  }
#endif
  std::memcpy(to, from, size);
  return Extend(crc, {to, size});
}

// The same for bytes that are unlikely to be in the CPU's cache. It prefetches
// all but the first kCopyAheadBytes, which the caller can request earlier.
inline constexpr size_t kCopyAheadBytes = 2048;
uint32_t CopyLongAndExtend(uint32_t crc, const char* from, size_t size,
                           char* to);
// Its form for CPUs that cannot multiply vectors without carries.
uint32_t CopyInPiecesAndExtend(uint32_t crc, const char* from, size_t size,
                               char* to);

}  // namespace strata::crc32c
