#pragma once

#include <cstdint>

#include "base/status.h"
#include "extras/archive/format/archive.h"

namespace strata::archive {

// Deletes the timeline's bases before the one at index `base`, and the segments
// and records that end before it; all of the timeline for kWholeTimeline.
// It first writes an expiry record, so readers report none of this as lost.
// If that fails, as on a full destination, it deletes first to make space for
// it.
//
// Deletes at most `limit` objects, and returns whether it is done. After false,
// an error or a crash, call it again.
StatusOr<bool> ExpireBefore(const Archive& archive, TimelineId timeline,
                            LogIndex base, uint64_t limit = UINT64_MAX);

}  // namespace strata::archive
