#ifndef STRATA_ENGINE_HISTORY_GAP_H_
#define STRATA_ENGINE_HISTORY_GAP_H_

#include "base/status.h"
#include "engine/errors.h"
#include "strata/keep.h"

namespace strata::errors {

// etcd's error, with the gap as its hint.
inline Status NotKept(const HistoryGap& gap) {
  return Compacted().WithHint(gap.ToString());
}

}  // namespace strata::errors

#endif  // STRATA_ENGINE_HISTORY_GAP_H_
