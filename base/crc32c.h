#pragma once

#include <cstdint>
#include <string_view>

namespace strata::crc32c {

// CRC-32C (Castagnoli), with the CPU's instruction where it has one. The same
// numbers as Go's hash/crc32: Extend(Extend(0, a), b) == Value(a + b).
uint32_t Extend(uint32_t crc, std::string_view data);
inline uint32_t Value(std::string_view data) { return Extend(0, data); }
// Combine(Value(a), Value(b), b.size()) == Value(a + b).
uint32_t Combine(uint32_t first, uint32_t second, uint64_t second_bytes);

// The table-driven form, for the test that compares the two.
uint32_t ExtendPortable(uint32_t crc, std::string_view data);

}  // namespace strata::crc32c
