#ifndef STRATA_CMD_UTL_COMMANDS_H_
#define STRATA_CMD_UTL_COMMANDS_H_

#include "cmd/utl/command.h"
#include "cmd/utl/context.h"

// The command groups. Each Add function adds its subcommands to its argument.
namespace strata::utl {

void AddDbCheck(Command* db);
void AddDbStats(Command* db);  // and buckets
void AddDbPages(Command* db);
void AddDbPage(Command* db);
void AddDbKeys(Command* db);     // and get, history
void AddDbHistory(Command* db);  // diff and ttl
void AddDbWrite(Command* db);    // put and del
void AddDbStatus(Command* db);   // and hash
void AddDbRevert(Command* db);
void AddDbUndo(Command* db);
void AddDbKeep(Command* db);
void AddDbPurge(Command* db);
void AddDbExport(Command* db);
void AddDbImport(Command* db);
void AddDbDump(Command* db);
void AddDbCompact(Command* db);
void AddDbConvert(Command* db);
void AddDbCopy(Command* db);
void AddDbRewrite(Command* db);
void AddDbAdvice(Command* db);
void AddDbRepair(Command* db);
void AddWalDump(Command* wal);
void AddWalCheck(Command* wal);
void AddArchiveList(Command* archive);
void AddArchiveRestore(Command* archive);
void AddArchiveVerify(Command* archive);
void AddReplicationImport(Command* replication);
void AddReplicationImportKine(Command* replication);
void AddReplicationExport(Command* replication);
void AddAuth(Command* root);
void AddHashKv(Command* root);
void AddSnapshot(Command* root);
void AddSnapshotRestore(Command* snapshot);
void AddDefrag(Command* root);
void AddMigrate(Command* root);

}  // namespace strata::utl

#endif  // STRATA_CMD_UTL_COMMANDS_H_
