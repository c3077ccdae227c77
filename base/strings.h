#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace strata {

// Split("a,b", ',') is {"a", "b"}. Empty parts are kept, so "" gives {""}.
std::vector<std::string> Split(std::string_view text, char separator);

// Join({"a", "b"}, ", ") is "a, b".
template <typename Strings = std::vector<std::string>>
std::string Join(const Strings& parts, std::string_view separator) {
  std::string joined;
  std::string_view before;
  for (const auto& part : parts) {
    joined.append(before).append(part);
    before = separator;
  }
  return joined;
}

// Strips leading and trailing whitespace.
std::string Trimmed(std::string_view text);
std::string Lower(std::string_view text);  // ASCII only

// The end of the range of keys that begin with `prefix`: "a/" has "a0". Where
// there is none ("", "\xff"), it is "\0", which stands for no end.
std::string PrefixEnd(std::string_view prefix);
// The same for a path, which ends with '/'.
std::string PathPrefixEnd(std::string prefix);

}  // namespace strata
