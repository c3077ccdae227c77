#pragma once

#include <string>
#include <vector>

// Keeps passwords on the command line out of /debug/vars.
namespace strata::daemon {

// The arguments, with a placeholder for each value that may hold a password.
std::vector<std::string> WithoutSecrets(std::vector<std::string> arguments);

}  // namespace strata::daemon
