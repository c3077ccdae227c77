#include "base/crc32c_copy.h"

#include <algorithm>
#include <array>

#include "base/memory.h"

#if defined(__x86_64__)
#include <immintrin.h>
#endif

namespace strata::crc32c {
namespace {

// A piece is summed while the next ones are read from memory.
constexpr size_t kPieceBytes = 768;

#if defined(__x86_64__)

// A CRC is the remainder of a polynomial, so 16 bytes can be "folded" onto
// those that follow at some distance: they are multiplied by that power of x,
// and added. The bytes thus stay in the vector registers that copy them, and
// only the last 16 need the CRC instruction.
#define STRATA_FOLD_TARGET \
  __attribute__((target("avx2,pclmul,vpclmulqdq,sse4.2")))

constexpr size_t kVectorBytes = 32;
constexpr size_t kRoundBytes = 4 * kVectorBytes;

// Times `power`, modulo Castagnoli's polynomial. The highest bit is x^0.
constexpr uint32_t PowerOfX(int exponent, uint32_t power = uint32_t{1} << 31) {
  constexpr uint32_t kPolynomial = 0x82f63b78;
  for (; exponent > 0; --exponent) {
    power = power >> 1 ^ (kPolynomial & -(power & 1));
  }
  for (; exponent < 0; ++exponent) {
    power = power >> 31 != 0 ? (power ^ kPolynomial) << 1 | 1 : power << 1;
  }
  return power;
}

// For the two halves of 16 bytes, by the distance in bytes.
constexpr auto kFactors = [] {
  std::array<std::array<uint64_t, 2>, kRoundBytes + 1> factors{};
  for (size_t bytes = 0; bytes < factors.size(); ++bytes) {
    const auto bits = static_cast<int>(8 * bytes);
    factors[bytes] = {PowerOfX(bits + 31), PowerOfX(bits - 33)};
  }
  return factors;
}();

constexpr auto kHeadMask = [] {
  std::array<uint8_t, 2 * kVectorBytes> mask{};
  std::fill_n(mask.begin(), kVectorBytes, 0xff);
  return mask;
}();

STRATA_FOLD_TARGET inline __m256i LoadVector(const void* from) {
  return _mm256_loadu_si256(static_cast<const __m256i_u*>(from));
}

STRATA_FOLD_TARGET inline __m256i CopyVector(const char* from, char* to) {
  __m256i bytes = LoadVector(from);
  asm("" : "+x"(bytes));  // so that the compiler cannot load them twice
  _mm256_storeu_si256(reinterpret_cast<__m256i_u*>(to), bytes);
  return bytes;
}

STRATA_FOLD_TARGET inline __m256i Fold(__m256i bytes, size_t distance) {
  const __m256i factors = _mm256_broadcastsi128_si256(
      _mm_loadu_si128(reinterpret_cast<const __m128i_u*>(&kFactors[distance])));
  return _mm256_clmulepi64_epi128(bytes, factors, 0x00) ^
         _mm256_clmulepi64_epi128(bytes, factors, 0x11);
}

// REQUIRES: size >= 2 * kVectorBytes
STRATA_FOLD_TARGET uint32_t CopyAndFold(uint32_t crc, const char* from,
                                        size_t size, char* to) {
  // Aligned stores are faster. The odd bytes at each end are a masked vector,
  // which needs no loop. Those two are copied first, so that the bytes which
  // their masks leave out are overwritten with the ones that are summed.
  size_t at = kVectorBytes - reinterpret_cast<uintptr_t>(to) % kVectorBytes;
  const size_t tail_bytes = (size - at) % kVectorBytes;
  const __m256i tail =
      CopyVector(from + size - kVectorBytes, to + size - kVectorBytes) &
      ~LoadVector(&kHeadMask[tail_bytes]);
  size -= tail_bytes;
  __m256i sum =
      CopyVector(from, to) & LoadVector(&kHeadMask[kVectorBytes - at]);
  sum = Fold(sum ^ _mm256_set_epi64x(0, 0, 0, ~crc), at);
  sum ^= CopyVector(from + at, to + at);
  at += kVectorBytes;
  if (size - at >= 3 * kVectorBytes) {
    __m256i lanes[4] = {sum};
#pragma GCC unroll 3
    for (size_t lane = 1; lane < 4; ++lane, at += kVectorBytes) {
      lanes[lane] = CopyVector(from + at, to + at);
    }
    while (size - at >= kRoundBytes) {
      if (size - at > kCopyAheadBytes) {
        __builtin_prefetch(from + at + kCopyAheadBytes - kRoundBytes / 2);
        __builtin_prefetch(from + at + kCopyAheadBytes);
      }
#pragma GCC unroll 4
      for (size_t lane = 0; lane < 4; ++lane, at += kVectorBytes) {
        lanes[lane] =
            Fold(lanes[lane], kRoundBytes) ^ CopyVector(from + at, to + at);
      }
    }
    sum = Fold(lanes[0], 3 * kVectorBytes) ^ Fold(lanes[1], 2 * kVectorBytes) ^
          Fold(lanes[2], kVectorBytes) ^ lanes[3];
  }
  for (; at < size; at += kVectorBytes) {
    sum = Fold(sum, kVectorBytes) ^ CopyVector(from + at, to + at);
  }
  sum = Fold(sum, tail_bytes) ^ tail;
  const __m128i last = _mm256_castsi256_si128(Fold(sum, kVectorBytes / 2)) ^
                       _mm256_extracti128_si256(sum, 1);
  return ~static_cast<uint32_t>(
      _mm_crc32_u64(_mm_crc32_u64(0, last[0]), last[1]));
}

// Without that multiplication, the CRC instruction sums three lanes at once,
// because each of its results takes three cycles. Two multiplications then move
// the sums of the first lanes to the end of the last.
#define STRATA_LANES_TARGET __attribute__((target("pclmul,sse4.2")))

constexpr size_t kWordBytes = 8;
constexpr size_t kMinLanesBytes = 96;

// By the distance in words.
constexpr auto kLaneFactors = [] {
  std::array<uint32_t, 2 * (2 * kPieceBytes / 3) / kWordBytes + 1> factors{};
  factors[0] = PowerOfX(-33);
  for (size_t words = 1; words < factors.size(); ++words) {
    factors[words] = PowerOfX(8 * kWordBytes, factors[words - 1]);
  }
  return factors;
}();

inline uint64_t CopyWord(const char* from, char* to) {
  uint64_t word = LoadLittle64(from);
  asm("" : "+r"(word));  // so that the compiler cannot load it twice
  StoreLittle64(to, word);
  return word;
}

STRATA_LANES_TARGET inline __m128i Advance(uint64_t sum, size_t bytes) {
  return _mm_clmulepi64_si128(
      _mm_cvtsi64_si128(static_cast<int64_t>(sum)),
      _mm_cvtsi64_si128(kLaneFactors[bytes / kWordBytes]), 0);
}

// Rows differ in size, so it has no branch but its loop: one to eight bytes and
// up to two words go first, and leave three equal lanes. A byte that is copied
// twice is summed the second time.
// REQUIRES: kMinLanesBytes <= size <= 2 * kPieceBytes
STRATA_LANES_TARGET uint32_t CopyInLanes(uint32_t crc, const char* from,
                                         size_t size, char* to) {
  const size_t odd = (size - 1) % kWordBytes + 1;
  const size_t lane = (size - odd) / (3 * kWordBytes) * kWordBytes;
  const size_t head = size - 3 * lane;
  const uint64_t start = ~crc;
  std::array<uint64_t, 3> sums;
  sums[0] = _mm_crc32_u64(0, (CopyWord(from, to) ^ start) << (64 - 8 * odd)) ^
            start >> 8 >> (8 * odd - 8);
  sums[1] = _mm_crc32_u64(sums[0], CopyWord(from + odd, to + odd));
  sums[2] = _mm_crc32_u64(
      sums[1], CopyWord(from + odd + kWordBytes, to + odd + kWordBytes));

  uint64_t first = sums[(head - odd) / kWordBytes], second = 0, third = 0;
  from += head;
  to += head;
  for (const char* const end = from + lane; from != end;
       from += kWordBytes, to += kWordBytes) {
    first = _mm_crc32_u64(first, CopyWord(from, to));
    second = _mm_crc32_u64(second, CopyWord(from + lane, to + lane));
    third = _mm_crc32_u64(third, CopyWord(from + 2 * lane, to + 2 * lane));
  }
  const __m128i moved = Advance(first, 2 * lane) ^ Advance(second, lane);
  return ~static_cast<uint32_t>(_mm_crc32_u64(0, moved[0]) ^ third);
}

#endif

inline uint32_t CopyPiece(uint32_t crc, const char* from, size_t size,
                          char* to) {
#if defined(__x86_64__)
  if (size >= kMinLanesBytes && __builtin_cpu_supports("pclmul") &&
      __builtin_cpu_supports("sse4.2")) {
    return CopyInLanes(crc, from, size, to);
  }
#endif
  return CopyAndExtend(crc, from, size, to);
}

}  // namespace

uint32_t CopyInPiecesAndExtend(uint32_t crc, const char* from, size_t size,
                               char* to) {
  for (size_t at = 0; at < size;) {
    // The last piece takes the rest with it, because a short one is slow.
    size_t bytes = size - at < 2 * kPieceBytes ? size - at : kPieceBytes;
    if (const size_t ahead = at + kCopyAheadBytes; ahead < size) {
      PrefetchLines(from + ahead, std::min(bytes, size - ahead));
    }
    // Hides the bound from gcc, which would use `rep movs` in place of memcpy.
    asm("" : "+r"(bytes));
    crc = CopyPiece(crc, from + at, bytes, to + at);
    at += bytes;
  }
  return crc;
}

uint32_t CopyLongAndExtend(uint32_t crc, const char* from, size_t size,
                           char* to) {
#if defined(__x86_64__)
  if (size >= 2 * kVectorBytes && __builtin_cpu_supports("vpclmulqdq") &&
      __builtin_cpu_supports("avx2")) {
    return CopyAndFold(crc, from, size, to);
  }
#endif
  return CopyInPiecesAndExtend(crc, from, size, to);
}

}  // namespace strata::crc32c
