#pragma once

#include <cstdint>

#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "engine/store/store.h"

// The spans of revisions that restores and recoveries have skipped. A follower
// of changes whose position is in such a span has seen writes that are lost.
//
// The record "strataSkips" of the meta table has the last 64 spans. Each is the
// revision before and the one after it: 8 bytes each, big-endian.
namespace strata::engine {

class KeptState;  // engine/history/state/kept_state.h

// Adds the change that records a jump from the revision `from` to `to`.
Status RecordSkip(const View& view, Revision from, Revision to, Batch* batch);

// Returns an error with Reason::kCompacted if a read of changes must not
// continue after the revision `after`. Any thread.
Status CheckNotSkipped(const Store& store, Revision after);
// Likewise for a read of the state at the revision `at`.
Status CheckNotSkipped(const KeptState& kept, Revision at);

// Returns the revision that is `count` before the store's, without counting the
// skipped ones. It may be negative. Any thread.
StatusOr<Revision> RevisionBefore(const Store& store, int64_t count);

// Returns the revision at which the last jump has ended; 0 if there was none.
// Any thread.
StatusOr<Revision> LastSkippedTo(const Store& store);
StatusOr<Revision> LastSkippedTo(const View& view);

}  // namespace strata::engine
