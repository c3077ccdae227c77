#pragma once

#include <string>
#include <vector>

#include "cmd/utl/common/context.h"

namespace strata::utl {

// Runs one command line, without the program's name, which determines
// `context.format` and `context.arguments`. Returns the exit status, one of
// base/cli/outcome.h. Errors are reported on context.err.
int Run(const std::vector<std::string>& arguments, const Context& context);

}  // namespace strata::utl
