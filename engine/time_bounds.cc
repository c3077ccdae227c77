#include "engine/time_bounds.h"

#include <string>

#include "engine/errors.h"

namespace strata::engine {

StatusOr<Revision> TimeBounds::Exact() const {
  if (latest < compacted) return errors::Compacted();
  if (earliest == latest) return latest;
  const std::string why =
      ambiguous
          ? "ambiguous, because a clock jumped or members' clocks differed"
          : "unknown, because etcd or an older Strata wrote without times, "
            "or a restore skipped revisions";
  const std::string last = std::to_string(latest.value());
  const std::string range = earliest < compacted
                                ? "revision " + last + " or an earlier one"
                                : "between revisions " +
                                      std::to_string(earliest.value()) +
                                      " and " + last;
  return FailedPreconditionError("the revision at that time is " + why +
                                 ": it is " + range +
                                 "; read by revision instead")
      .WithReason(ambiguous ? Reason::kAmbiguousTime
                            : Reason::kTimeNotRecorded);
}

}  // namespace strata::engine
