#include "base/text.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <ctime>
#include <utility>

#include "base/bytes.h"
#include "base/utf8.h"

namespace strata {
namespace {

// Unicode's control, format, private-use and space characters.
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

// East Asian characters and emoji, which take two columns.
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
      // An ASCII character, or a byte that is not valid UTF-8.
      text += QuotedAscii(bytes[0]);
      bytes.remove_prefix(1);
      continue;
    }
    const std::string_view character = bytes.substr(0, size);
    const uint32_t code = CodeOf(character);
    if (IsIn(kInvisible, code)) {
      char escape[12];
      std::snprintf(escape, sizeof escape,
                    code < 0x10000 ? "\\u%04" PRIx32 : "\\U%08" PRIx32, code);
      text += escape;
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

size_t DisplayWidth(std::string_view text) {
  size_t width = 0;
  while (!text.empty()) {
    const size_t size = std::max<size_t>(Utf8CharacterSize(text), 1);
    width += IsIn(kWide, CodeOf(text.substr(0, size))) ? 2 : 1;
    text.remove_prefix(size);
  }
  return width;
}

std::string DurationText(Duration duration) {
  const int64_t all = duration.count();
  if (all < 0) return "-" + DurationText(-duration);
  // Use the largest unit that fits, or seconds after minutes.
  constexpr std::pair<int64_t, const char*> kUnits[] = {
      {1'000'000'000, "s"}, {1'000'000, "ms"}, {1'000, "\u00b5s"}, {1, "ns"}};
  if (all == 0) return "0s";
  std::string text;
  const int64_t minutes = all / 60'000'000'000;
  if (minutes >= 60) text += std::to_string(minutes / 60) + "h";
  if (minutes > 0) text += std::to_string(minutes % 60) + "m";
  const int64_t rest = all % 60'000'000'000;
  const auto* unit = kUnits;
  while (minutes == 0 && rest < unit->first) ++unit;
  text += std::to_string(rest / unit->first);
  if (rest % unit->first != 0) {
    // The fraction with its leading zeros: the digits of 1.xyz.
    std::string digits = std::to_string(unit->first + rest % unit->first);
    digits.erase(digits.find_last_not_of('0') + 1);
    text += "." + digits.substr(1);
  }
  return text + unit->second;
}

std::string ToUtf8(std::string_view text) {
  std::string valid;
  while (!text.empty()) {
    const size_t size = Utf8CharacterSize(text);
    valid += size > 0 ? text.substr(0, size) : "\ufffd";
    text.remove_prefix(std::max<size_t>(size, 1));
  }
  return valid;
}

std::string QuotedShort(std::string_view bytes, size_t limit) {
  return '"' + Printable(bytes, limit) + '"';
}

std::string PercentEncoded(std::string_view bytes, bool (*is_plain)(char)) {
  constexpr std::string_view kHex = "0123456789ABCDEF";
  std::string encoded;
  encoded.reserve(bytes.size());
  for (const char byte : bytes) {
    if (is_plain(byte)) {
      encoded += byte;
    } else {
      const auto bits = static_cast<uint8_t>(byte);
      encoded += {'%', kHex[bits >> 4], kHex[bits & 15]};
    }
  }
  return encoded;
}

std::string PercentDecoded(std::string_view text) {
  std::string bytes;
  bytes.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    std::string escaped;
    if (text[i] == '%' && i + 2 < text.size() &&
        FromHex(text.substr(i + 1, 2), &escaped)) {
      bytes += escaped;
      i += 2;
    } else {
      bytes += text[i];
    }
  }
  return bytes;
}

std::string UtcText(int64_t seconds, const char* format) {
  const std::time_t time = seconds;
  std::tm fields = {};
  if (gmtime_r(&time, &fields) == nullptr) return "";
  char text[64];
  return {text, std::strftime(text, sizeof text, format, &fields)};
}

}  // namespace strata
