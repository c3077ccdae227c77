#pragma once

#include "cmd/utl/common/command.h"

// Each function adds its subcommands to its argument.
namespace strata::utl {

void AddDbKeys(Command* db);     // and get, history
void AddDbHistory(Command* db);  // diff and ttl
void AddDbWrite(Command* db);    // put and del
void AddDbRevert(Command* db);
void AddDbUndo(Command* db);
void AddDbKeep(Command* db);
void AddDbPurge(Command* db);

}  // namespace strata::utl
