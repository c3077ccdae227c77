#pragma once

#include "bench/commands/context.h"

namespace strata::bench {

// Adds the command `disk`, which reports whether a disk suits a member.
void AddDisk(Command* root);

}  // namespace strata::bench
