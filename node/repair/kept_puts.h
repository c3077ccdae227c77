#pragma once

#include "node/repair/key_table.h"

namespace strata::node::repair {

// Corrects a damaged key table by what kept history knows of its keys:
//
// - If a key's last change in the journal is a put that the key table has lost
//   (see CopiedKeys::holes), that put was the key's current value. It gets a
//   row with kLostValue, so the report can name the key even without index
//   files.
// - If a put is already a kept version, or is older than one, it is not the
//   key's current value. It has come back from a free page, or its delete is
//   lost. Its row is removed.
//
// REQUIRES: kept history has no invalid row
Status CorrectPutsByKeptHistory(CopiedKeys* keys, Attempt* attempt);

}  // namespace strata::node::repair
