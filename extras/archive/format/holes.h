#pragma once

#include <vector>

#include "base/status.h"
#include "extras/archive/format/archive.h"

// Explains entries that no segment has. `gaps` are sorted, as they are listed.
namespace strata::archive {

// The recorded gap that has `index`, or null.
const GapName* FindGap(const std::vector<GapName>& gaps, LogIndex index);

// Why there is no segment with the entries from `first` on, up to `last`:
// OutOfRange if `first` is in a gap, else DataLoss.
Status ExplainHole(const Archive& archive, TimelineId timeline,
                   const std::vector<GapName>& gaps, LogIndex first,
                   LogIndex last);

}  // namespace strata::archive
