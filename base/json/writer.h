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
    kAsGo,    // '<', '>', '&' and the line ends of Unicode too
  };
  explicit JsonWriter(Escape escape) : escape_(escape) {}

  void Begin(char bracket) { AddRaw({&bracket, 1}); }  // '{' or '['
  void End(char bracket) { text_ += bracket; }         // '}' or ']'
  JsonWriter& Name(std::string_view name);

  // Invalid UTF-8 becomes U+FFFD.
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
  std::string text_;
};

}  // namespace strata
