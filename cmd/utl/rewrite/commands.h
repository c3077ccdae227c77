#pragma once

#include "cmd/utl/common/command.h"

// Each function adds its subcommands to its argument.
namespace strata::utl {

void AddDbCompact(Command* db);
void AddDbConvert(Command* db);
void AddDbCopy(Command* db);
void AddDbRewrite(Command* db);
void AddDefrag(Command* root);
void AddMigrate(Command* root);

}  // namespace strata::utl
