#include "extras/archive/store/s3/xml.h"

#include <charconv>
#include <cstdint>
#include <iterator>

#include "base/utf8.h"

namespace strata::archive::s3 {
namespace {

// Appends the character of a reference such as "amp" or "#x26", if it is one.
bool AppendReference(std::string_view name, std::string* text) {
  constexpr std::string_view kNames[] = {"amp", "lt", "gt", "quot", "apos"};
  for (size_t i = 0; i < std::size(kNames); ++i) {
    if (name == kNames[i]) {
      *text += "&<>\"'"[i];
      return true;
    }
  }
  if (!name.starts_with('#')) return false;
  const bool hex = name.starts_with("#x");
  name.remove_prefix(hex ? 2 : 1);
  uint32_t code = 0;
  const char* const end = name.data() + name.size();
  const auto parsed = std::from_chars(name.data(), end, code, hex ? 16 : 10);
  if (parsed.ec != std::errc() || parsed.ptr != end || code > 0x10ffff) {
    return false;
  }
  AppendUtf8(code, text);
  return true;
}

}  // namespace

std::optional<std::string_view> TakeElement(std::string_view* xml,
                                            std::string_view name) {
  const std::string start = "<" + std::string(name);
  const std::string end = "</" + std::string(name) + ">";
  std::string_view rest = *xml;
  do {
    const size_t at = rest.find(start);
    if (at == rest.npos) return std::nullopt;
    rest.remove_prefix(at + start.size());
  } while (rest.substr(0, 1).find_first_of("> \t\r\n/") == rest.npos);
  const size_t bracket = rest.find('>');
  if (bracket == rest.npos) return std::nullopt;
  const bool is_empty = rest.substr(0, bracket).ends_with('/');
  rest.remove_prefix(bracket + 1);
  const size_t size = is_empty ? 0 : rest.find(end);
  if (size == rest.npos) return std::nullopt;
  *xml = rest.substr(is_empty ? 0 : size + end.size());
  return rest.substr(0, size);
}

std::string ElementText(std::string_view xml, std::string_view name) {
  constexpr size_t kMaxReferenceBytes = 12;
  std::string_view rest = TakeElement(&xml, name).value_or("");
  std::string text;
  while (!rest.empty()) {
    const size_t end = rest[0] == '&'
                           ? rest.substr(0, kMaxReferenceBytes).find(';')
                           : rest.npos;
    if (end != rest.npos && AppendReference(rest.substr(1, end - 1), &text)) {
      rest.remove_prefix(end + 1);
    } else {
      text += rest[0];
      rest.remove_prefix(1);
    }
  }
  return text;
}

}  // namespace strata::archive::s3
