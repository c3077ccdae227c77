#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/format/catalog.h"

// Chooses what to restore from names and small records. These functions block.
namespace strata::archive {

// The last entry that is not beyond the revision, time or index, of which at
// most one is set. With none, the latest.
struct Target {
  std::optional<Revision> revision = std::nullopt;
  std::optional<int64_t> time = std::nullopt;
  std::optional<LogIndex> index = std::nullopt;
  // A timeline's id, or its first digits. Empty: the only one that fits.
  std::string timeline = {};

  bool IsBeyond(const Position& position) const;
};

// The timeline that `target` means. Errors:
//   FailedPrecondition  several lineages fit; the message lists them
//   OutOfRange          the one that fits has no base yet
//   NotFound            the archive has no base at all
//   InvalidArgument     the URL is above or below an archive
StatusOr<const TimelineInfo*> ChooseTimeline(const Archive& archive,
                                             const Catalog& catalog,
                                             const Target& target);

struct RestorePlan {
  TimelineId timeline = {};
  ClusterId cluster = {};
  Target target = {};
  // The bases up to the target, newest first. Segments lead from the first to
  // the target; the others are tried if it is damaged.
  std::vector<BaseName> bases = {};
  // Where the replay ends. It may be a little earlier if the target is among
  // entries whose revision was not recorded.
  Position end = {};
  uint64_t segments = 0;  // after the first of `bases`
  std::vector<std::string> warnings = {};
  // The target is a time after the timeline's last change, so changes up to it
  // may not have been archived. A warning says so.
  bool after_end = false;
  LogIndex timeline_end = {};  // for Origin::end
};

// Errors name the missing object, and the last point that can be restored.
// OutOfRange if the archive never had the target, or it has expired.
// FailedPrecondition for a time at which the state is unknown.
StatusOr<RestorePlan> PlanRestore(const Archive& archive,
                                  const Catalog& catalog, const Target& target);

// The plan that leads from the last base up to entry `from` to `end`.
RestorePlan PlanBetween(const TimelineInfo& timeline, LogIndex from,
                        const Position& end);

// Whether an error of a Cursor is permanent: a bad object, or a gap.
bool EndsTimeline(const Status& status);
// Adds the last point that can be restored to such an error.
Status WithLastPoint(const Status& error, const Position& last);

}  // namespace strata::archive
