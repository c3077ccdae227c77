#pragma once

#include <concepts>
#include <string>
#include <string_view>
#include <utility>

namespace strata {

// Writes one line of JSON, front to back. In an object each value has a Name()
// before it.
class JsonWriter {
 public:
  enum class Escape {
    kNeeded,  // the escapes that JSON requires
    kHtml,    // '<', '>' and '&' too
    kAsGo,    // and also the line ends of Unicode
  };
  // What invalid UTF-8 becomes.
  enum class Invalid {
    kEscaped,   // the escape of U+FFFD for each byte, as in Go
    kReplaced,  // U+FFFD itself for each broken character, as in DumpJson
  };
  explicit JsonWriter(Escape escape, Invalid invalid = Invalid::kEscaped)
      : escape_(escape), invalid_(invalid) {}

  void Begin(char bracket) { AddRaw({&bracket, 1}); }  // '{' or '['
  void End(char bracket) { text_ += bracket; }         // '}' or ']'
  JsonWriter& Name(std::string_view name);

  void Add(std::string_view text) { AddString(text); }
  void Add(const char* text) { AddString(text); }
  void Add(bool value) { AddRaw(value ? "true" : "false"); }
  template <std::integral Integer>
  void Add(Integer number) {
    AddRaw(std::to_string(number));
  }
  void AddNull() { AddRaw("null"); }

  std::string Take() { return std::exchange(text_, {}); }

 private:
  // With the comma that it may need before it.
  void AddRaw(std::string_view text);
  void AddString(std::string_view text);

  const Escape escape_;
  const Invalid invalid_;
  std::string text_;
};

}  // namespace strata
