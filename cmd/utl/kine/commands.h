#pragma once

#include "cmd/utl/common/command.h"

// Each function adds its subcommands to its argument.
namespace strata::utl {

void AddReplicationImportKine(Command* replication);

}  // namespace strata::utl
