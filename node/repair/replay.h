#pragma once

#include <set>

#include "engine/store/scratch_store.h"
#include "node/repair/attempt.h"
#include "node/repair/key_table.h"
#include "strata/level.h"

namespace strata::node::repair {

// Adds a placeholder for each lease that the replay needs and the new database
// lacks, because a logged put or revocation fails if its lease does not exist.
// A lease may be missing because its row is lost, or because the lease table is
// at another log entry than the key table. Returns the placeholders whose grant
// is unknown and that the log does not revoke. The caller must remove those
// after the replay.
StatusOr<std::set<LeaseId>> AddStandInLeases(const CopiedKeys& keys,
                                             Attempt* attempt);

// Applies the log's entries that `store` lacks. `draft` is the view that the
// store was opened with. No timer runs, so no lease or key expires. Returns
// false if the replay does not reproduce the intact rows that were removed for
// it (CopiedKeys::rewound).
StatusOr<bool> ReplayLog(const CopiedKeys& keys, Level level,
                         const engine::View& draft, engine::ScratchStore* store,
                         Attempt* attempt);

}  // namespace strata::node::repair
