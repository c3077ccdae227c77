#pragma once

#include "bench/commands/context.h"

namespace strata::bench {

// Adds the command `sweep`, which varies an engine's options one at a time.
void AddSweep(Command* root);

}  // namespace strata::bench
