#pragma once

#include "node/repair/key_table.h"

// The repair of kept history (engine/history/format.md). The rule is that a
// lost version never looks like an absent key, and that only reads which would
// meet a lost version are refused.
//
//   what is lost              what the new store refuses
//   blocks of versions        their keys, while those versions were current
//   blocks of the journal     nothing but reverts; the versions rebuild them
//   both                      the past of the rules that have lost versions
//   the rules or the sizes    the past of all keys, except for single versions
namespace strata::node::repair {

// Sets Attempt::kept. REQUIRES: CopyTables has run
Status ReadKeptAccount(Attempt* attempt);

// Makes the table of kept history valid, restores what it can, and records and
// reports the rest as lost. It also corrects the key table (kept_puts.h).
// REQUIRES: ReconcileTables has run, and the log has not been replayed
Status ReconcileKeptHistory(CopiedKeys* keys, Attempt* attempt);

}  // namespace strata::node::repair
