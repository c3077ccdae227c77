#include "base/crc32c.h"

#include <array>
#include <cstddef>
#include <cstring>

#include "base/bytes.h"

#if defined(__x86_64__)
#include <nmmintrin.h>
#define STRATA_CRC_TARGET __attribute__((target("sse4.2")))
#elif defined(__aarch64__)
#include <sys/auxv.h>
// gcc and clang name the extension differently.
#if defined(__clang__)
#define STRATA_CRC_TARGET __attribute__((target("crc")))
#else
#define STRATA_CRC_TARGET __attribute__((target("+crc")))
#endif
#endif

namespace strata::crc32c {

namespace {

// The Castagnoli polynomial, bits reversed.
constexpr uint32_t kPolynomial = 0x82f63b78;

// kTables[k][b]: the sum of byte b followed by k zero bytes.
using Tables = std::array<std::array<uint32_t, 256>, 8>;

constexpr Tables MakeTables() {
  Tables tables{};
  for (uint32_t b = 0; b < 256; ++b) {
    uint32_t crc = b;
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc & 1) != 0 ? crc >> 1 ^ kPolynomial : crc >> 1;
    }
    tables[0][b] = crc;
  }
  for (size_t k = 1; k < tables.size(); ++k) {
    for (size_t b = 0; b < 256; ++b) {
      const uint32_t before = tables[k - 1][b];
      tables[k][b] = before >> 8 ^ tables[0][before & 255];
    }
  }
  return tables;
}

constexpr Tables kTables = MakeTables();

uint32_t EightBytes(uint32_t crc, const char* p) {
  const uint64_t v = LoadLittle64(p) ^ crc;
  uint32_t sum = 0;
  for (size_t i = 0; i < 8; ++i) sum ^= kTables[7 - i][v >> (8 * i) & 255];
  return sum;
}

#if defined(__x86_64__)

bool HasInstruction() { return __builtin_cpu_supports("sse4.2"); }

STRATA_CRC_TARGET uint64_t AddWord(uint64_t sum, const char* p) {
  return _mm_crc32_u64(sum, LoadLittle64(p));
}

STRATA_CRC_TARGET uint32_t AddByte(uint32_t sum, char byte) {
  return _mm_crc32_u8(sum, static_cast<uint8_t>(byte));
}

#elif defined(__aarch64__)

// The instruction is optional in ARMv8.0.
bool HasInstruction() { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }

// Assembly, because clang 14's <arm_acle.h> declares the intrinsics only if the
// whole file is compiled for the extension.
STRATA_CRC_TARGET uint64_t AddWord(uint64_t sum, const char* p) {
  asm("crc32cx %w0, %w0, %x1" : "+r"(sum) : "r"(LoadLittle64(p)));
  return sum;
}

STRATA_CRC_TARGET uint32_t AddByte(uint32_t sum, char byte) {
  asm("crc32cb %w0, %w0, %w1" : "+r"(sum) : "r"(byte));
  return sum;
}

#endif

#if defined(STRATA_CRC_TARGET)

// The instruction has a latency of three cycles, but one can start every cycle.
// Three interleaved lanes keep it busy. Short ones take what long ones leave.
constexpr size_t kLongLaneBytes = 256;
constexpr size_t kShortLaneBytes = 64;

// kShift[i][b]: the contribution of byte b at position i of a CRC, after a lane
// of zeros.
using ShiftTables = std::array<std::array<uint32_t, 256>, 4>;

constexpr uint32_t AfterZeros(uint32_t crc, size_t bytes) {
  for (size_t i = 0; i < bytes; ++i) crc = crc >> 8 ^ kTables[0][crc & 255];
  return crc;
}

constexpr ShiftTables MakeShiftTables(size_t lane_bytes) {
  ShiftTables tables{};
  for (size_t place = 0; place < tables.size(); ++place) {
    for (uint32_t bit = 1; bit < 256; bit *= 2) {
      // Sums are linear: a byte's is the sum of its bits'.
      const uint32_t sum = AfterZeros(bit << (8 * place), lane_bytes);
      for (uint32_t b = 0; b < bit; ++b) {
        tables[place][bit + b] = tables[place][b] ^ sum;
      }
    }
  }
  return tables;
}

template <size_t kLaneBytes>
constexpr ShiftTables kShift = MakeShiftTables(kLaneBytes);

uint32_t Shift(const ShiftTables& shift, uint64_t crc) {
  return shift[0][crc & 255] ^ shift[1][crc >> 8 & 255] ^
         shift[2][crc >> 16 & 255] ^ shift[3][crc >> 24 & 255];
}

template <size_t kLaneBytes>
STRATA_CRC_TARGET uint64_t ThreeLanes(uint64_t sum, const char* p) {
  uint64_t second = 0;
  uint64_t third = 0;
#pragma GCC unroll 8
  for (size_t i = 0; i < kLaneBytes; i += 8) {
    sum = AddWord(sum, p + i);
    second = AddWord(second, p + i + kLaneBytes);
    third = AddWord(third, p + i + 2 * kLaneBytes);
  }
  const ShiftTables& shift = kShift<kLaneBytes>;
  return Shift(shift, Shift(shift, sum) ^ second) ^ third;
}

STRATA_CRC_TARGET uint32_t ExtendHardware(uint32_t crc, std::string_view data) {
  uint64_t sum = static_cast<uint32_t>(~crc);
  const char* p = data.data();
  size_t n = data.size();
  for (constexpr size_t kStep = 3 * kLongLaneBytes; n >= kStep;
       p += kStep, n -= kStep) {
    sum = ThreeLanes<kLongLaneBytes>(sum, p);
  }
  for (constexpr size_t kStep = 3 * kShortLaneBytes; n >= kStep;
       p += kStep, n -= kStep) {
    sum = ThreeLanes<kShortLaneBytes>(sum, p);
  }
  for (; n >= 8; p += 8, n -= 8) sum = AddWord(sum, p);
  auto tail = static_cast<uint32_t>(sum);
  if (data.size() < 8) {
    for (; n > 0; ++p, --n) tail = AddByte(tail, *p);
    return ~tail;
  }
  // Without a loop, whose length no branch predictor knows. Zeros before the
  // last bytes change nothing once the sum so far is folded into those.
  const size_t bits = 8 * n;
  const uint64_t last = LoadLittle64(p + n - 8) >> (63 - bits) >> 1;
  std::array<char, 8> word;
  StoreLittle64(word.data(), (last ^ tail) << (63 - bits) << 1);
  return ~static_cast<uint32_t>(AddWord(0, word.data()) ^
                                (uint64_t{tail} >> bits));
}

#endif

// Multiplies two polynomials, modulo Castagnoli's. The highest bit is x^0.
constexpr uint32_t Product(uint32_t a, uint32_t b) {
  uint32_t product = 0;
  for (; a != 0; a <<= 1) {
    product ^= b & -(a >> 31);
    b = b >> 1 ^ (kPolynomial & -(b & 1));
  }
  return product;
}

// kShifts[k][n]: x to the power of 8 * n * 256^k.
constexpr Tables MakeShifts() {
  Tables shifts{};
  uint32_t unit = uint32_t{1} << (31 - 8);
  for (auto& powers : shifts) {
    powers[0] = uint32_t{1} << 31;
    for (size_t n = 1; n < powers.size(); ++n) {
      powers[n] = Product(powers[n - 1], unit);
    }
    unit = Product(powers.back(), unit);
  }
  return shifts;
}
constexpr Tables kShifts = MakeShifts();

}  // namespace

// Each byte that follows multiplies a sum by x^8.
uint32_t Combine(uint32_t first, uint32_t second, uint64_t second_bytes) {
  for (size_t k = 0; second_bytes != 0; second_bytes >>= 8, ++k) {
    first = Product(kShifts[k][second_bytes & 255], first);
  }
  return first ^ second;
}

uint32_t ExtendPortable(uint32_t crc, std::string_view data) {
  uint32_t sum = ~crc;
  const char* p = data.data();
  size_t n = data.size();
  for (; n >= 8; p += 8, n -= 8) sum = EightBytes(sum, p);
  for (; n > 0; ++p, --n) {
    sum = sum >> 8 ^ kTables[0][(sum ^ static_cast<uint8_t>(*p)) & 255];
  }
  return ~sum;
}

uint32_t Extend(uint32_t crc, std::string_view data) {
#if defined(STRATA_CRC_TARGET)
  if (HasInstruction()) return ExtendHardware(crc, data);
#endif
  return ExtendPortable(crc, data);
}

}  // namespace strata::crc32c
