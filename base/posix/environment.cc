#include "base/posix/environment.h"

#include <unistd.h>

#include <cstddef>

namespace strata {

std::map<std::string, std::string> EnvironmentVariables(
    std::string_view prefix) {
  std::map<std::string, std::string> variables;
  for (char** next = environ; next != nullptr && *next != nullptr; ++next) {
    const std::string_view text = *next;
    const size_t equals = text.find('=');
    if (equals == std::string_view::npos || !text.starts_with(prefix)) continue;
    variables.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return variables;
}

}  // namespace strata
