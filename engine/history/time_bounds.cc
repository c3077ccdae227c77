#include "engine/history/time_bounds.h"

#include <string>

#include "engine/errors.h"

namespace strata::engine {
namespace {

// The possible revisions, and how to read them.
std::string DescribeCandidates(const TimeBounds& bounds) {
  const std::string last = std::to_string(bounds.latest.value());
  if (bounds.earliest >= bounds.compacted) {
    return "between revisions " + std::to_string(bounds.earliest.value()) +
           " and " + last + "; read by revision instead";
  }
  return "revision " + last + " or an earlier one. The revisions before " +
         std::to_string(bounds.compacted.value()) +
         " have been compacted, and can be read only from a backup";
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
  return FailedPreconditionError("the revision at that time is " + why +
                                 ": it is " + DescribeCandidates(*this))
      .WithReason(ambiguous ? Reason::kAmbiguousTime
                            : Reason::kTimeNotRecorded);
}

}  // namespace strata::engine
