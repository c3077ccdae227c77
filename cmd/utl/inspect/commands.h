#pragma once

#include "cmd/utl/common/command.h"

// Each function adds its subcommands to its argument.
namespace strata::utl {

void AddDbCheck(Command* db);
void AddDbStats(Command* db);  // and buckets
void AddDbPages(Command* db);
void AddDbPage(Command* db);
void AddDbStatus(Command* db);  // and hash
void AddDbDump(Command* db);
void AddWalDump(Command* wal);
void AddWalCheck(Command* wal);
void AddAuth(Command* root);
void AddHashKv(Command* root);

}  // namespace strata::utl
