#pragma once

#include "base/status.h"
#include "engine/read/keyspace.h"
#include "engine/store/read_set.h"

namespace strata::engine {

// Whether the same reads would give the same records now, withheld revisions
// included, and the compares hold. It costs a search for each key and range,
// and nothing if no revision has followed. Any thread may ask, but only the
// apply thread can rely on the answer.
StatusOr<bool> StillHolds(const Keyspace& keyspace, const ReadSet& reads);

}  // namespace strata::engine
