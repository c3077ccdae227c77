#ifndef STRATA_ENGINE_KEEP_READ_SKIPS_H_
#define STRATA_ENGINE_KEEP_READ_SKIPS_H_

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

// Adds the change that records a jump from the revision `from` to `to`.
Status RecordSkip(const View& view, Revision from, Revision to, Batch* batch);

// Returns an error with Reason::kCompacted if a read of changes must not
// continue after the revision `after`. Any thread.
Status CheckNotSkipped(const Store& store, Revision after);

// Returns the revision at which the last jump has ended; 0 if there was none.
// Any thread.
StatusOr<Revision> LastSkippedTo(const Store& store);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEEP_READ_SKIPS_H_
