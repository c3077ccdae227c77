#include "base/json/writer.h"

#include <cstdio>

#include "base/utf8.h"

namespace strata {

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
               (escape_ == Escape::kAsGo && kOfHtml.contains(first))) {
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
