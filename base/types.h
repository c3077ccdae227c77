#pragma once

#include <cstdint>

#include "strata/types.h"

namespace strata {

// A position in the replicated log; the first entry is 1.
using LogIndex = TaggedInt<struct LogIndexTag, uint64_t>;
// A raft term; the first is 1.
using Term = TaggedInt<struct TermTag, uint64_t>;
using ClusterId = TaggedInt<struct ClusterIdTag, uint64_t>;

}  // namespace strata
