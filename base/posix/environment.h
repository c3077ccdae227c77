#pragma once

#include <map>
#include <string>
#include <string_view>

namespace strata {

// The process's environment variables whose names begin with `prefix`. For
// library code, which gets none from a main function.
std::map<std::string, std::string> EnvironmentVariables(
    std::string_view prefix);

}  // namespace strata
