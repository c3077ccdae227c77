#pragma once

#include "cmd/utl/common/command.h"

// Each function adds its subcommands to its argument.
namespace strata::utl {

void AddDbExport(Command* db);
void AddDbImport(Command* db);

}  // namespace strata::utl
