#pragma once

#include <cstdint>

#include "node/repair/key_table.h"

namespace strata::node::repair {

// Deadlines, kept versions and the journal refer to a put by its ID, which is
// its revision and its sub-revision. A restored put must therefore get its true
// ID, or one that no other change has had. The log shows the true sub-revision
// only up to a request's first delete, because a delete takes one for each key
// that it removes. Later puts are numbered from this constant:
//
//   request         put a   put b   delete tmp/*   put c
//   sub-revision    0       1       2, 3, ...?     kFirstUnknownSub + 2
inline constexpr uint32_t kFirstUnknownSub = 1 << 30;

// Restores from the log the current values whose rows are missing
// (CopiedKeys::holes). A replay cannot recreate those rows, usually because a
// compaction has followed them. So this writes each logged put directly, unless
// a later entry before the replay's start may have replaced it. The log has
// neither a key's version number nor its creation revision, so the key begins
// again at version 1.
Status CopyLastPuts(CopiedKeys* keys, Attempt* attempt);

}  // namespace strata::node::repair
