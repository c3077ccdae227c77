#include "cmd/daemon/flags/secrets.h"

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace strata::daemon {
namespace {

constexpr char kHiddenValue[] = "(hidden)";
constexpr std::string_view kSecretFlags[] = {
    "replication-url", "discovery-user", "discovery-password"};

bool IsSecretFlag(std::string_view flag) {
  if (!flag.starts_with('-')) return false;
  flag.remove_prefix(flag.starts_with("--") ? 2 : 1);
  return std::ranges::count(kSecretFlags, flag) > 0;
}

}  // namespace

std::string WithoutPassword(const std::string& text) {
  const bool has_login = text.find('@', text.find("://")) != std::string::npos;
  const bool has_keyword =
      text.find('=', text.find("password")) != std::string::npos;
  return has_login || has_keyword ? kHiddenValue : text;
}

std::vector<std::string> WithoutSecrets(std::vector<std::string> arguments) {
  bool is_value = false;  // of the secret flag before it
  for (std::string& argument : arguments) {
    const size_t equals = argument.find('=');
    const std::string flag = argument.substr(0, equals);
    if (is_value) {
      argument = kHiddenValue;
      is_value = false;
    } else if (!IsSecretFlag(flag)) {
      argument = WithoutPassword(argument);
    } else if (equals == std::string::npos) {
      is_value = true;
    } else {
      argument = flag + "=" + kHiddenValue;
    }
  }
  return arguments;
}

}  // namespace strata::daemon
