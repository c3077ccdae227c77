#include "base/cli/password.h"

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace strata::line {
namespace {

constexpr std::string_view kKeyword = "password";
constexpr std::string_view kBlanks = " \t\n";

// The end of the value of a connection string that starts at `at`. A message
// may have doubled the backslashes, so this errs on the late side.
size_t EndOfValue(std::string_view text, size_t at) {
  const bool quoted = text.substr(at).starts_with('\'');
  const std::string_view ends = quoted ? "'" : kBlanks;
  at = text.find_first_of(ends, quoted ? at + 1 : at);
  while (at != std::string_view::npos && text[at - 1] == '\\') {
    at = text.find_first_of(ends, at + 1);
  }
  return std::min(at, text.size());
}

size_t EndOfWord(std::string_view text, size_t at) {
  const auto skip_blanks = [&](size_t from) {
    return std::min(text.find_first_not_of(kBlanks, from), text.size());
  };
  while (at < text.size() && kBlanks.find(text[at]) == std::string_view::npos) {
    const size_t next = text.substr(at).starts_with(kKeyword)
                            ? skip_blanks(at + kKeyword.size())
                            : text.size();
    at = text.substr(next).starts_with('=')
             ? EndOfValue(text, skip_blanks(next + 1))
             : at + 1;
  }
  return at;
}

}  // namespace

std::string WithoutPassword(const std::string& text) {
  // One slash is enough, as a URL that was taken for a path loses the other.
  const bool has_login = text.find('@', text.find(":/")) != std::string::npos;
  const bool has_keyword =
      text.find('=', text.find(kKeyword)) != std::string::npos;
  return has_login || has_keyword ? kHiddenValue : text;
}

std::string WithoutPasswords(const std::string& message) {
  std::string safe;
  for (size_t at = 0; at < message.size();) {
    const size_t end = EndOfWord(message, at);
    safe += WithoutPassword(message.substr(at, end - at));
    safe += message.substr(end, 1);
    at = end + 1;
  }
  return safe;
}

}  // namespace strata::line
