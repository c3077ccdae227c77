#pragma once

#include "cmd/ctl/line.h"

// The command groups. Each Add function adds its subcommands to its argument.
namespace strata::ctl {

// keys/
void AddGet(Command* root);
void AddPut(Command* root);
void AddDel(Command* root);
void AddTxn(Command* root);
void AddCompaction(Command* root);
void AddWatch(Command* root);
void AddHistory(Command* root);  // and diff, ttl

// undo/
void AddRevert(Command* root);
void AddUndo(Command* root);

// concurrency/
void AddLease(Command* root);
void AddLock(Command* root);
void AddElect(Command* root);

// cluster/
void AddAlarm(Command* root);
void AddCluster(Command* root);
void AddDefrag(Command* root);
void AddErase(Command* root);  // and purge
void AddPurge(Command* root);
void AddKeep(Command* root);
void AddDowngrade(Command* root);
void AddEndpoint(Command* root);
void AddMember(Command* root);
void AddMemberDrain(Command* member);
void AddMemberFixRollout(Command* member);
void AddMemberPrune(Command* member);
void AddMoveLeader(Command* root);
void AddArchive(Command* root);
void AddStandby(Command* root);
void AddLimit(Command* root);
void AddUsage(Command* root);

// access/
void AddAuth(Command* root);
void AddAuthSetup(Command* auth);
void AddRole(Command* root);
void AddUser(Command* root);

// tools/
void AddCerts(Command* root);
void AddCheck(Command* root);
void AddContext(Command* root);
void AddMakeMirror(Command* root);
void AddSnapshot(Command* root);
void AddTop(Command* root);
void AddVersion(Command* root);

}  // namespace strata::ctl
