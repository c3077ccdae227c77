#ifndef STRATA_BASE_CPU_CRC32C_SHORT_H_
#define STRATA_BASE_CPU_CRC32C_SHORT_H_

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace strata::crc32c {

// Like Extend, but inline, for the short parts that each read verifies. It is
// quickest if `data` is four bytes before a multiple of eight: the processor
// can then forward each load from the store that has just copied those bytes.
[[gnu::always_inline]] inline uint32_t ExtendShort(uint32_t crc,
                                                   const char* data,
                                                   size_t size) {
#if defined(__x86_64__)
  if (size >= 4 && size <= 512 && __builtin_cpu_supports("sse4.2")) {
    // Assembly, because the intrinsics cannot be inlined into portable code.
    uint64_t sum = ~crc;
    asm volatile("crc32l %1, %k0" : "+r"(sum) : "rm"(LoadLittle32(data)));
    size_t at = 4;
#pragma GCC unroll 4
    for (; at + 8 <= size; at += 8) {
      asm volatile("crc32q %1, %0" : "+r"(sum) : "rm"(LoadLittle64(data + at)));
    }
    if (at + 4 <= size) {
      asm volatile("crc32l %1, %k0"
                   : "+r"(sum)
                   : "rm"(LoadLittle32(data + at)));
      at += 4;
    }
    for (; at < size; ++at) {
      asm volatile("crc32b %1, %k0" : "+r"(sum) : "m"(data[at]));
    }
    return ~static_cast<uint32_t>(sum);
  }
#endif
  return Extend(crc, {data, size});
}

}  // namespace strata::crc32c

#endif  // STRATA_BASE_CPU_CRC32C_SHORT_H_
