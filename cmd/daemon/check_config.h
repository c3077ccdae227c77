#pragma once

#include <ostream>

#include "cmd/daemon/flags/command_line.h"

namespace strata::daemon {

// Implements --check-config: finds the errors and warnings of a start that
// follow from `options` and the files that they name, and returns the exit
// status. Binds no port, writes no file, and neither opens the data nor
// contacts a member, so it may run while the member does.
int CheckConfig(const StratadOptions& options, std::ostream* out,
                std::ostream* err);

}  // namespace strata::daemon
