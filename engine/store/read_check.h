#pragma once

#include "base/status.h"
#include "engine/read/keyspace.h"
#include "engine/store/read_set.h"

namespace strata::engine {

// Whether the same reads would give the same records now, withheld revisions
// included, and the compares hold. It costs a search for each key and range,
// and nothing if no revision has followed. For the apply thread, between two
// writes.
StatusOr<bool> StillHolds(const Keyspace& keyspace, const ReadSet& reads);

}  // namespace strata::engine
