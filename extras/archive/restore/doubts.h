#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "extras/archive/format/catalog.h"
#include "extras/archive/restore/plan.h"

// The times for which an archive does not know the cluster's state.
namespace strata::archive {

// One jump of the archiver's clock, or two that cancel each other.
struct ClockFault {
  // The entries that follow the first jump and the last one.
  LogIndex first = {};
  LogIndex last = {};
  // The state is unknown from `from` to before `to`.
  int64_t from = 0;
  int64_t to = 0;
  int64_t skipped = 0;  // by a single jump forward
  std::string text = {};

  // Only the entries from `first` to before `last` have wrong times.
  bool corrected() const { return first != last; }
};
std::vector<ClockFault> ClockFaults(std::vector<JumpName> jumps);

Status UnknownTimeError(int64_t time, const std::string& why,
                        const Position& earliest, const Position& latest);

// Fails if a revision after plan->end may have been committed by `time`. The
// entries from `other_clock` on have times that cannot be compared with it.
Status CheckCommitTimes(const Archive& archive, const TimelineInfo& timeline,
                        int64_t time, LogIndex other_clock, RestorePlan* plan);

// For a time after the timeline's last change: fails if the next timeline shows
// that changes were not archived, and otherwise warns.
Status CheckTimeAfterEnd(const Catalog& catalog, const TimelineInfo& timeline,
                         int64_t time, RestorePlan* plan);

}  // namespace strata::archive
