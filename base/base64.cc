#include "base/base64.h"

#include <algorithm>
#include <cstdint>

#include "base/format.h"

namespace strata {
namespace {

constexpr std::string_view kDigits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

Status Illegal(size_t at) {
  return InvalidArgumentError(
      Format("illegal base64 data at input byte {}", at));
}

}  // namespace

std::string EncodeBase64(std::string_view bytes) {
  std::string text;
  text.reserve((bytes.size() + 2) / 3 * 4);
  for (size_t at = 0; at < bytes.size(); at += 3) {
    const std::string_view group = bytes.substr(at, 3);
    uint32_t bits = 0;
    for (size_t i = 0; i < 3; ++i) {
      const char c = i < group.size() ? group[i] : '\0';
      bits = bits << 8 | static_cast<unsigned char>(c);
    }
    for (size_t i = 0; i < 4; ++i) {
      const size_t digit = bits >> (18 - 6 * i) & 63;
      text += i <= group.size() ? kDigits[digit] : '=';
    }
  }
  return text;
}

// Four characters at a time; the last four may end in one or two '='.
StatusOr<std::string> DecodeBase64(std::string_view text) {
  std::string bytes;
  uint32_t group = 0;
  int digits = 0;
  int padding = 0;
  size_t group_start = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\r' || c == '\n') continue;
    if (digits + padding == 0) group_start = i;
    const size_t digit = kDigits.find(c);
    if (c == '=' && digits >= 2 && digits + padding < 4) {
      ++padding;
    } else if (digit == std::string_view::npos || padding > 0) {
      return Illegal(i);
    } else {
      group = group << 6 | static_cast<uint32_t>(digit);
      ++digits;
    }
    if (digits + padding < 4) continue;
    group <<= 6 * padding;
    for (int byte = 0; byte < 3 - padding; ++byte) {
      bytes.push_back(static_cast<char>(group >> (16 - 8 * byte)));
    }
    if (padding > 0) {
      const size_t rest = text.find_first_not_of("\r\n", i + 1);
      if (rest != std::string_view::npos) return Illegal(rest);
      return bytes;
    }
    group = 0;
    digits = 0;
  }
  if (padding > 0) return Illegal(text.size());
  if (digits > 0) return Illegal(group_start);
  return bytes;
}

std::string EncodeBase64Url(std::string_view bytes) {
  std::string text = EncodeBase64(bytes);
  text.resize(text.find_last_not_of('=') + 1);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

StatusOr<std::string> DecodeBase64Url(std::string_view text) {
  const size_t other = text.find_first_of("+/=");
  if (other != std::string_view::npos) return Illegal(other);
  return DecodeAnyBase64(std::string(text));
}

StatusOr<std::string> DecodeAnyBase64(std::string text) {
  if (text.find_first_of("-_") != std::string::npos) {
    if (text.find_first_of("+/") != std::string::npos) return Illegal(0);
    std::ranges::replace(text, '-', '+');
    std::ranges::replace(text, '_', '/');
  }
  if (text.size() % 4 == 0) return DecodeBase64(text);
  if (text.contains('=')) return Illegal(0);
  std::erase_if(text, [](char c) { return c == '\r' || c == '\n'; });
  text.append((4 - text.size() % 4) % 4, '=');
  return DecodeBase64(text);
}

}  // namespace strata
