#include "base/cli/encoding.h"

#include "base/utf8.h"

namespace strata::text {
namespace {

constexpr uint32_t kReplacement = 0xfffd;

// The code units of UTF-16 or UTF-32 text.
class CodeUnits {
 public:
  explicit CodeUnits(std::string_view bytes) : bytes_(bytes) {
    constexpr std::string_view kZeros("\0\0", 2);
    big_endian_ = bytes[0] == '\0' || bytes[0] == '\xfe';
    width_ = bytes.substr(big_endian_ ? 0 : 2, 2) == kZeros ? 4 : 2;
  }

  std::string ByteOrderMark() const {
    const std::string zeros(width_ - 2, '\0');
    return big_endian_ ? zeros + "\xfe\xff" : "\xff\xfe" + zeros;
  }
  bool empty() const { return bytes_.empty(); }
  uint32_t Peek() const {
    if (bytes_.size() < width_) return kReplacement;
    uint32_t unit = 0;
    for (size_t i = 0; i < width_; ++i) {
      const char byte = bytes_[big_endian_ ? i : width_ - 1 - i];
      unit = unit << 8 | static_cast<unsigned char>(byte);
    }
    return unit;
  }
  uint32_t Take() {
    const uint32_t unit = Peek();
    bytes_.remove_prefix(bytes_.substr(0, width_).size());
    return unit;
  }

 private:
  std::string_view bytes_;
  bool big_endian_;
  size_t width_;
};

}  // namespace

bool IsWideText(std::string_view bytes) {
  return bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff") ||
         (bytes.size() >= 2 && (bytes[0] == '\0' || bytes[1] == '\0'));
}

std::string ByteOrderMarkOf(std::string_view bytes) {
  return CodeUnits(bytes).ByteOrderMark();
}

std::string DecodeText(std::string_view bytes) {
  std::string text;
  if (!IsWideText(bytes)) {
    text = bytes;
  } else {
    for (CodeUnits units(bytes); !units.empty();) {
      uint32_t code = units.Take();
      if (code >> 10 == 0xd800 >> 10 && units.Peek() >> 10 == 0xdc00 >> 10) {
        code = 0x10000 + ((code & 0x3ff) << 10 | (units.Take() & 0x3ff));
      }
      const bool valid = code < 0xd800 || (code >= 0xe000 && code <= 0x10ffff);
      AppendUtf8(valid ? code : kReplacement, &text);
    }
  }
  if (text.starts_with(kUtf8ByteOrderMark)) {
    text.erase(0, kUtf8ByteOrderMark.size());
  }
  return text;
}

std::string_view HiddenMistake(std::string_view line) {
  const auto has = [line](std::string_view part) {
    return line.contains(part);
  };
  if (has({"\0", 1})) return "has zero bytes, as UTF-16 does: save it as UTF-8";
  if (has("\u00a0")) return "has a no-break space, which is not a space";
  if (has("\u200b")) return "has a zero-width space";
  if (has(kUtf8ByteOrderMark)) return "has a byte order mark in it";
  if (has("\u201c") || has("\u201d") || has("\u2018") || has("\u2019")) {
    return "has typographic quotes instead of \" or '";
  }
  if (line.substr(0, line.find_last_not_of('\r') + 1).find('\r') != line.npos) {
    return "has carriage returns without line feeds";
  }
  return "";
}

}  // namespace strata::text
