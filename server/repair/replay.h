#ifndef STRATA_SERVER_REPAIR_REPLAY_H_
#define STRATA_SERVER_REPAIR_REPLAY_H_

#include <set>

#include "engine/store/scratch_store.h"
#include "server/repair/attempt.h"
#include "server/repair/key_table.h"
#include "strata/level.h"

namespace strata::server::repair {

// Adds the leases to the draft that the log's writes need, and that it lacks
// because they are lost, revoked since or not yet granted. Returns the lost
// ones that the log does not revoke.
StatusOr<std::set<LeaseId>> AddStandInLeases(const CopiedKeys& keys,
                                             Attempt* attempt);

// Applies the entries that the store lacks; `draft` is what it was opened with.
// No timer runs, so nothing expires. False if the result contradicts the
// rewound rows.
StatusOr<bool> ReplayLog(const CopiedKeys& keys, Level level,
                         const engine::View& draft, engine::ScratchStore* store,
                         Attempt* attempt);

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_REPLAY_H_
