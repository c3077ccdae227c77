#include "engine/history/time_bounds.h"

#include <string>

#include "base/format.h"
#include "engine/errors.h"

namespace strata::engine {
namespace {

// The possible revisions, and how to read them.
std::string DescribeCandidates(const TimeBounds& bounds) {
  const std::string last = std::to_string(bounds.latest.value());
  if (bounds.earliest >= bounds.compacted) {
    return Format("between revisions {} and {}; read by revision instead",
                  bounds.earliest, last);
  }
  return Format(
      "revision {} or an earlier one. The revisions before {} have been "
      "compacted, and can be read only from a backup",
      last, bounds.compacted);
}

}  // namespace

StatusOr<Revision> TimeBounds::Exact() const {
  if (latest < compacted) return errors::Compacted();
  if (earliest == latest) return latest;
  const std::string why =
      ambiguous
          ? "ambiguous, because a clock jumped or members' clocks differed"
          : "unknown, because etcd or an older Strata wrote without times, "
            "a restore skipped revisions, or a repair lost their times";
  return FailedPreconditionError(
             Format("the revision at that time is {}: it is {}", why,
                    DescribeCandidates(*this)))
      .WithReason(ambiguous ? Reason::kAmbiguousTime
                            : Reason::kTimeNotRecorded);
}

}  // namespace strata::engine
