#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "engine/key_bounds.h"
#include "library/db/gaps.h"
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

// "revision 7 (2026-03-01 14:00:05.250 +0100)"
std::string OldestPointText(const HistoryGap& gap);
// Whether a longer rule or an archive would have prevented the gap.
inline bool IsAvoidable(const HistoryGap& gap) {
  return gap.cause != HistoryGap::Cause::kPurged;
}
std::string HowToKeepMore(const Db& db);

}  // namespace strata::history
