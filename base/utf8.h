#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace strata {

// Returns the length of the first character of `text`, 1 to 4; 0 if it is
// invalid, overlong, a surrogate or truncated.
inline size_t Utf8CharacterSize(std::string_view text) {
  const auto byte = [&](size_t at) { return static_cast<uint8_t>(text[at]); };
  if (text.empty()) return 0;
  if (byte(0) < 0x80) return 1;
  const size_t size = byte(0) >= 0xf0 ? 4 : byte(0) >= 0xe0 ? 3 : 2;
  if (text.size() < size || byte(0) < 0xc0 || byte(0) > 0xf4) return 0;
  uint32_t code = byte(0) & (0xff >> (size + 1));
  for (size_t at = 1; at < size; ++at) {
    if ((byte(at) & 0xc0) != 0x80) return 0;
    code = code << 6 | (byte(at) & 0x3f);
  }
  constexpr uint32_t kLeast[] = {0, 0, 0x80, 0x800, 0x10000};
  const bool surrogate = code >= 0xd800 && code < 0xe000;
  return code < kLeast[size] || code > 0x10ffff || surrogate ? 0 : size;
}

inline bool IsUtf8(std::string_view text) {
  while (!text.empty()) {
    const size_t size = Utf8CharacterSize(text);
    if (size == 0) return false;
    text.remove_prefix(size);
  }
  return true;
}

// REQUIRES: `code` is a Unicode scalar value.
inline void AppendUtf8(uint32_t code, std::string* text) {
  const int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
  constexpr uint32_t kLeadBits[] = {0, 0xc0, 0xe0, 0xf0};
  *text += static_cast<char>(kLeadBits[more] | code >> (6 * more));
  for (int i = more - 1; i >= 0; --i) {
    *text += static_cast<char>(0x80 | (code >> (6 * i) & 0x3f));
  }
}

}  // namespace strata
