#include "cmd/ctl/output/text.h"

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cmath>
#include <cstdio>
#include <utility>

#include "base/bytes.h"
#include "base/utf8.h"

namespace strata::ctl {
namespace {

// Characters that Unicode has for control, format, private use and blanks.
constexpr std::pair<uint32_t, uint32_t> kInvisible[] = {
    {0x80, 0xa0},       {0xad, 0xad},        {0x600, 0x605},
    {0x61c, 0x61c},     {0x6dd, 0x6dd},      {0x70f, 0x70f},
    {0x890, 0x891},     {0x8e2, 0x8e2},      {0x1680, 0x1680},
    {0x180e, 0x180e},   {0x2000, 0x200f},    {0x2028, 0x202f},
    {0x205f, 0x206f},   {0x3000, 0x3000},    {0xe000, 0xf8ff},
    {0xfeff, 0xfeff},   {0xfff9, 0xfffb},    {0xfffe, 0xffff},
    {0x110bd, 0x110bd}, {0x110cd, 0x110cd},  {0x13430, 0x13438},
    {0x1bca0, 0x1bca3}, {0x1d173, 0x1d17a},  {0xe0001, 0xe0001},
    {0xe0020, 0xe007f}, {0xf0000, 0x10ffff},
};

// Those that take two columns: of East Asia, and emoji.
constexpr std::pair<uint32_t, uint32_t> kWide[] = {
    {0x1100, 0x115f},   {0x2e80, 0x303e},   {0x3041, 0xa4cf},
    {0xac00, 0xd7a3},   {0xf900, 0xfaff},   {0xfe30, 0xfe6f},
    {0xff00, 0xff60},   {0xffe0, 0xffe6},   {0x1f300, 0x1f64f},
    {0x1f900, 0x1f9ff}, {0x20000, 0x3fffd},
};

template <size_t count>
bool IsIn(const std::pair<uint32_t, uint32_t> (&ranges)[count],
          uint32_t character) {
  return std::any_of(ranges, ranges + count, [&](const auto& range) {
    return range.first <= character && character <= range.second;
  });
}

// REQUIRES: `text` is one character.
uint32_t CodeOf(std::string_view text) {
  const auto byte = [&](size_t at) { return static_cast<uint8_t>(text[at]); };
  if (text.size() == 1) return byte(0);
  uint32_t code = byte(0) & (0xff >> (text.size() + 1));
  for (size_t at = 1; at < text.size(); ++at) {
    code = code << 6 | (byte(at) & 0x3f);
  }
  return code;
}

template <typename... Arguments>
std::string Printed(const char* format, Arguments... arguments) {
  char text[64];
  std::snprintf(text, sizeof text, format, arguments...);
  return text;
}

std::string QuotedAscii(char c) {
  constexpr std::string_view kNamed = "\a\b\f\n\r\t\v\\\"";
  constexpr std::string_view kNames = "abfnrtv\\\"";
  const size_t at = kNamed.find(c);
  if (at != std::string_view::npos) return {'\\', kNames[at]};
  if (c >= ' ' && c < 0x7f) return {c};
  return HexEscaped({&c, 1});
}

}  // namespace

std::string Quoted(std::string_view bytes) {
  std::string text = "\"";
  while (!bytes.empty()) {
    const size_t size = Utf8CharacterSize(bytes);
    if (size <= 1) {
      // A character of ASCII, or a byte that belongs to none.
      text += QuotedAscii(bytes[0]);
      bytes.remove_prefix(1);
      continue;
    }
    const std::string_view character = bytes.substr(0, size);
    const uint32_t code = CodeOf(character);
    if (IsIn(kInvisible, code)) {
      text += Printed(code < 0x10000 ? "\\u%04" PRIx32 : "\\U%08" PRIx32, code);
    } else {
      text += character;
    }
    bytes.remove_prefix(size);
  }
  return text + "\"";
}

std::string HexEscaped(std::string_view bytes) {
  std::string text;
  for (const char& c : bytes) text += "\\x" + ToHex({&c, 1});
  return text;
}

std::string LeaseText(int64_t lease) {
  if (lease >= 0) return Printed("%016" PRIx64, lease);
  return Printed("-%015" PRIx64, -static_cast<uint64_t>(lease));
}

std::string PaddedId(uint64_t id) { return Printed("%16" PRIx64, id); }

size_t DisplayWidth(std::string_view text) {
  size_t width = 0;
  while (!text.empty()) {
    const size_t size = std::max<size_t>(Utf8CharacterSize(text), 1);
    width += IsIn(kWide, CodeOf(text.substr(0, size))) ? 2 : 1;
    text.remove_prefix(size);
  }
  return width;
}

std::string HumanBytes(uint64_t bytes) {
  constexpr std::array<const char*, 7> kUnits = {"B",  "kB", "MB", "GB",
                                                 "TB", "PB", "EB"};
  if (bytes < 10) return std::to_string(bytes) + " B";
  const auto size = static_cast<double>(bytes);
  // By logarithms, whose last digits make "1000 MB" of 10^9 there too.
  const double unit = std::floor(std::log(size) / std::log(1000.0));
  const double value =
      std::floor(size / std::pow(1000.0, unit) * 10 + 0.5) / 10;
  return Printed(value < 10 ? "%.1f %s" : "%.0f %s", value,
                 kUnits[static_cast<size_t>(unit)]);
}

}  // namespace strata::ctl
