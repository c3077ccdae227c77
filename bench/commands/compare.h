#pragma once

#include "bench/commands/context.h"

namespace strata::bench {

// Adds the command `compare`, which tests two reports for real differences.
void AddCompare(Command* root);

}  // namespace strata::bench
