#ifndef STRATA_CMD_UTL_REPLICATION_COMMANDS_H_
#define STRATA_CMD_UTL_REPLICATION_COMMANDS_H_

#include "cmd/utl/reading/command.h"

// The commands that move a store into PostgreSQL and out of it.
namespace strata::utl {

void AddReplicationImport(Command* replication);
void AddReplicationImportKine(Command* replication);
void AddReplicationExport(Command* replication);

}  // namespace strata::utl

#endif  // STRATA_CMD_UTL_REPLICATION_COMMANDS_H_
