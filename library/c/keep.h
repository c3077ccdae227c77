#pragma once

#include <vector>

#include "base/status.h"
#include "strata/c_keep.h"
#include "strata/keep.h"

namespace strata::c {

using GapsOr = StatusOr<const strata_gap_list*>;
GapsOr PublishGaps(StatusOr<std::vector<HistoryGap>> gaps);

}  // namespace strata::c
