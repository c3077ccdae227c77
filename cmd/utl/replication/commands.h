#pragma once

#include "cmd/utl/common/command.h"

// Each function adds its subcommands to its argument.
namespace strata::utl {

void AddReplicationImport(Command* replication);
void AddReplicationExport(Command* replication);

}  // namespace strata::utl
