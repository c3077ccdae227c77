#pragma once

#include "cmd/utl/common/command.h"

// Each function adds its subcommands to its argument.
namespace strata::utl {

void AddArchiveList(Command* archive);
void AddArchiveRestore(Command* archive);
void AddArchiveVerify(Command* archive);

}  // namespace strata::utl
