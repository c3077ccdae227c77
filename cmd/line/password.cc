#include "cmd/line/password.h"

#include <algorithm>
#include <cstddef>

namespace strata::line {

std::string WithoutPassword(const std::string& text) {
  // One slash is enough, as a URL that was taken for a path loses the other.
  const bool has_login = text.find('@', text.find(":/")) != std::string::npos;
  const bool has_keyword =
      text.find('=', text.find("password")) != std::string::npos;
  return has_login || has_keyword ? kHiddenValue : text;
}

std::string WithoutPasswords(const std::string& message) {
  std::string safe;
  for (size_t at = 0; at < message.size();) {
    const size_t end =
        std::min(message.find_first_of(" \n", at), message.size());
    safe += WithoutPassword(message.substr(at, end - at));
    safe += message.substr(end, 1);
    at = end + 1;
  }
  return safe;
}

}  // namespace strata::line
