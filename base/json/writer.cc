#include "base/json/writer.h"

#include <algorithm>
#include <cstdio>

#include "base/utf8.h"

namespace strata {
namespace {

// The length of the invalid character that `text` begins with: as many bytes as
// could begin a valid one, but at least 1.
size_t BrokenCharacterSize(std::string_view text) {
  for (size_t size = std::min<size_t>(text.size(), 3); size > 1; --size) {
    const std::string completed = std::string(text, 0, size) + "\x80\x80";
    if (Utf8CharacterSize(completed) > 0) return size;
  }
  return 1;
}

}  // namespace

JsonWriter& JsonWriter::Name(std::string_view name) {
  AddString(name);
  text_ += ':';
  return *this;
}

void JsonWriter::AddRaw(std::string_view text) {
  // A string ends with '"', so these are never the end of a value.
  constexpr std::string_view kNoComma = "{[:";
  if (!text_.empty() && kNoComma.find(text_.back()) == std::string_view::npos) {
    text_ += ',';
  }
  text_ += text;
}

void JsonWriter::AddString(std::string_view text) {
  constexpr std::string_view kNamed = "\"\\\b\f\n\r\t";
  constexpr std::string_view kNames = "\"\\bfnrt";
  constexpr std::string_view kOfHtml = "<>&";
  AddRaw("\"");
  while (!text.empty()) {
    const size_t size = Utf8CharacterSize(text);
    if (size == 0 && invalid_ == Invalid::kReplaced) {
      text.remove_prefix(BrokenCharacterSize(text));
      text_ += "\ufffd";
      continue;
    }
    const std::string_view character = text.substr(0, size == 0 ? 1 : size);
    text.remove_prefix(character.size());
    const char first = character[0];
    if (size == 0) {
      text_ += "\\ufffd";
    } else if (const size_t at = kNamed.find(first);
               at != std::string_view::npos) {
      text_ += '\\';
      text_ += kNames[at];
    } else if ((size == 1 && first < ' ') ||
               (escape_ != Escape::kNeeded && kOfHtml.contains(first))) {
      char code[8];
      std::snprintf(code, sizeof code, "\\u%04x", first);
      text_ += code;
    } else if (escape_ == Escape::kAsGo && character == "\u2028") {
      text_ += "\\u2028";
    } else if (escape_ == Escape::kAsGo && character == "\u2029") {
      text_ += "\\u2029";
    } else {
      text_ += character;
    }
  }
  text_ += '"';
}

}  // namespace strata
