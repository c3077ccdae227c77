#pragma once

#include <cstdint>

#include "extras/archive/format/catalog.h"
#include "extras/archive/restore/plan.h"

namespace strata::archive {

// Moves plan->end, which the archiver had applied by `time`, to the point that
// Db::RevisionAt would choose, by the times in the entries after it.
//
// Returns false, and changes nothing, if those do not decide it: etcd or
// release 1.0 proposed one, or its time contradicts the archiver's. The entries
// from `other_clock` on have archiver's times that cannot be compared.
StatusOr<bool> FollowEntryTimes(const Archive& archive,
                                const TimelineInfo& timeline, int64_t time,
                                LogIndex other_clock, RestorePlan* plan);

}  // namespace strata::archive
