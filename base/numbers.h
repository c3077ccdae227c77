#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace strata {

// Parses all of `text`; nullopt if it is invalid or out of range.
template <typename Integer>
std::optional<Integer> ParseInteger(std::string_view text, int base = 10) {
  Integer number = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, number, base);
  if (error != std::errc() || parsed != end) return std::nullopt;
  return number;
}

// Go's %016x, as in the names of etcd's files.
inline std::string Hex16(uint64_t number) {
  const std::string digits = HexId(number);
  return std::string(16 - digits.size(), '0') + digits;
}

// The inverse of Hex16 and HexId: 1 to 16 digits, in either case.
inline std::optional<uint64_t> ParseHex16(std::string_view text) {
  if (text.size() > 16) return std::nullopt;
  return ParseInteger<uint64_t>(text, /*base=*/16);
}

}  // namespace strata
