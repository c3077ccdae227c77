#pragma once

#include <cstdint>
#include <vector>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/format/catalog.h"

namespace strata::archive {

// Every point from `first` to `last` can be restored, if its objects are
// intact.
struct RestorableRange {
  Position first = {};
  Position last = {};
  uint64_t bases = 0;
  uint64_t segments = 0;
  uint64_t bytes = 0;  // as stored
};

struct Survey {
  std::vector<RestorableRange> ranges = {};
  // Missing objects and unreadable records; at most 100.
  std::vector<Status> problems = {};
};

// Lists all names of the timeline and reads its manifests, but no segment and
// no part. Blocks. Memory grows only with the number of bases and holes.
StatusOr<Survey> SurveyTimeline(const Archive& archive,
                                const TimelineInfo& timeline);

}  // namespace strata::archive
