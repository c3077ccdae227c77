#ifndef STRATA_CMD_HISTORY_COVERAGE_H_
#define STRATA_CMD_HISTORY_COVERAGE_H_

#include <functional>
#include <vector>

#include "base/status.h"
#include "db/gaps.h"
#include "db/key_bounds.h"
#include "strata/keep.h"

namespace strata {
class Db;
}  // namespace strata

// Rules and purges give the keys of one range histories of different lengths.
namespace strata::history {

using api::ForEachPart;
using api::GapsAt;
using api::GapSource;

// Whether only a compaction has caused the gap, as in a store without rules.
inline bool IsPlainCompaction(const HistoryGap& gap) {
  return gap.cause == HistoryGap::Cause::kNoRule && gap.prefix.empty();
}

// Moves an error's hint into its message, which is all that a command prints.
Status ShowingHint(const Status& status);

}  // namespace strata::history

#endif  // STRATA_CMD_HISTORY_COVERAGE_H_
