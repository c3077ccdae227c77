#pragma once

#include "strata/logger.h"

namespace strata::c {

// The logger for a store that is opened now; see strata_set_logger. It lives as
// long as the process, and also works in a forked child.
Logger* ProgramLogger();

// Waits up to a second until the program has the lines that were logged so far.
// Call it where the program may be about to exit.
void FlushLog();

}  // namespace strata::c
