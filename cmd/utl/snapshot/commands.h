#pragma once

#include "cmd/utl/common/command.h"

// Each function adds its subcommands to its argument.
namespace strata::utl {

void AddSnapshot(Command* root);
void AddSnapshotRestore(Command* snapshot);

}  // namespace strata::utl
