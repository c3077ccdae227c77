#include "cmd/daemon/flags/secrets.h"

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "base/cli/password.h"

namespace strata::daemon {
namespace {

constexpr std::string_view kSecretFlags[] = {
    "replication-url", "discovery-user", "discovery-password"};

bool IsSecretFlag(std::string_view flag) {
  if (!flag.starts_with('-')) return false;
  flag.remove_prefix(flag.starts_with("--") ? 2 : 1);
  return std::ranges::count(kSecretFlags, flag) > 0;
}

}  // namespace

std::vector<std::string> WithoutSecrets(std::vector<std::string> arguments) {
  bool is_value = false;  // of the secret flag before it
  for (std::string& argument : arguments) {
    const size_t equals = argument.find('=');
    const std::string flag = argument.substr(0, equals);
    if (is_value) {
      argument = line::kHiddenValue;
      is_value = false;
    } else if (!IsSecretFlag(flag)) {
      argument = line::WithoutPassword(argument);
    } else if (equals == std::string::npos) {
      is_value = true;
    } else {
      argument = flag + "=" + line::kHiddenValue;
    }
  }
  return arguments;
}

}  // namespace strata::daemon
