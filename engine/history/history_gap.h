#pragma once

#include "base/status.h"
#include "engine/errors.h"
#include "strata/keep.h"

namespace strata::errors {

// etcd's error, whose hint has the gap, and how to keep more.
Status NotKept(const HistoryGap& gap);

}  // namespace strata::errors
