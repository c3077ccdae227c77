#pragma once

#include "cmd/utl/common/command.h"

// Each function adds its subcommands to its argument.
namespace strata::utl {

// The exit status of a repair that has written an incomplete result.
inline constexpr int kExitIncompleteRepair = 7;

void AddDbAdvice(Command* db);
void AddDbRepair(Command* db);
void AddWalRescue(Command* wal);

}  // namespace strata::utl
