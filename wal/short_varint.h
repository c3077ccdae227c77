#pragma once

#include <bit>
#include <cstdint>

#include "base/bytes.h"

namespace strata::wal {

// Decodes a varint, and returns its end. It has no loop, because the CPU cannot
// predict a varint's length. A varint of more than eight bytes gives the value
// UINT64_MAX. REQUIRES: eight bytes at `at` are readable
inline const char* LoadShortVarint(const char* at, uint64_t* value) {
  const uint64_t word = LoadLittle64(at);
  const uint64_t stops = ~word & 0x8080808080808080;
  uint64_t bits = word & (stops ^ (stops - 1));
  bits = (bits & 0x007f007f007f007f) | (bits & 0x7f007f007f007f00) >> 1;
  bits = (bits & 0x00003fff00003fff) | (bits & 0x3fff00003fff0000) >> 2;
  bits = (bits & 0x000000000fffffff) | (bits & 0x0fffffff00000000) >> 4;
  *value = stops == 0 ? UINT64_MAX : bits;
  return at + (std::countr_zero(stops) + 1) / 8;
}

// The same for a length, which often has one byte.
inline const char* LoadLengthVarint(const char* at, uint64_t* value) {
  *value = static_cast<uint8_t>(*at);
  return *value < 0x80 ? at + 1 : LoadShortVarint(at, value);
}

}  // namespace strata::wal
