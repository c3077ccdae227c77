#pragma once

#include <string>
#include <string_view>

#include "base/status.h"

namespace strata::history {

// As git does, runs the shell command with the path of a file in memory
// that holds `value`, and returns its output. Fails unless it exits with 0.
StatusOr<std::string> RunTextconv(const std::string& command,
                                  std::string_view value);

}  // namespace strata::history
