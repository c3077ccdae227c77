#ifndef STRATA_INCLUDE_STRATA_PREFIXED_H_
#define STRATA_INCLUDE_STRATA_PREFIXED_H_

#include <memory>
#include <string_view>

#include "strata/db.h"

namespace strata {

// Returns a Db whose keys are stored under `prefix` in `db`. The caller never
// sees the prefix.
//
//   auto zoo = Prefixed(db, "zoo/");
//   zoo->Put("cat", "asleep");  // zoo/cat
//   zoo->Get("cat");            // cat = asleep
//
// The prefix applies to all reads and writes, to watches, and to the keys
// of a lease, and so to the recipes too: a lock in `zoo` differs from the lock
// of the same name in `db`. An open-ended range stops at the end of the prefix.
// So do rules and purges. Revisions are those of the whole store.
//
// Compact, Snapshot, Shrink, EraseCompacted, Refresh, ListLeases and GetStats
// (except for `keys`) concern the whole store. Close does nothing. The result
// has no thread and no state, borrows `db`, and is as thread-safe as `db`.
std::unique_ptr<Db> Prefixed(Db* db, std::string_view prefix);

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_PREFIXED_H_
