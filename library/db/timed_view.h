#pragma once

#include "strata/read_view.h"
#include "strata/types.h"

namespace strata::api {

// Returns `view` without the keys whose deadlines had passed at `time`. A
// revision can have such keys, because nothing deletes them while a store is
// closed or has no quorum. A time in the future is the present.
ReadView WithoutExpiredKeys(const ReadView& view, Timestamp time);

}  // namespace strata::api
