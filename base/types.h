#ifndef STRATA_BASE_TYPES_H_
#define STRATA_BASE_TYPES_H_

#include <cstdint>

#include "strata/types.h"

namespace strata {

// A position in the replicated log; the first entry is 1.
using LogIndex = TaggedInt<struct LogIndexTag, uint64_t>;
// A raft term; the first is 1.
using Term = TaggedInt<struct TermTag, uint64_t>;
using ClusterId = TaggedInt<struct ClusterIdTag, uint64_t>;

}  // namespace strata

#endif  // STRATA_BASE_TYPES_H_
