#pragma once

#include <string>
#include <vector>

#include "cmd/ctl/command.h"

namespace strata::ctl {

// Runs one command line, without the program's name. Returns the exit status,
// one of base/cli/outcome.h; errors are printed to `err`.
int Run(const std::vector<std::string>& words, const World& world);

}  // namespace strata::ctl
