#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/status.h"
#include "extras/archive/format/archive.h"

// What an archive holds, found from names and small records. Memory does not
// grow with the number of segments. These functions block.
namespace strata::archive {

struct TimelineInfo {
  Timeline record = {};
  // Not OK if the record is missing or unreadable; only its id is set then.
  Status record_status = {};
  StatusOr<Head> head = Head();
  LogIndex expired_before = {};
  std::vector<BaseName> bases = {};  // oldest first, without expired ones
  std::vector<GapName> gaps = {};
  std::optional<SegmentName> last_segment = std::nullopt;
  std::vector<JumpName> jumps = {};

  TimelineId id() const { return record.id; }
  // The end of the last segment or base.
  Position End() const;
  // The highest revision known to have existed, even if its object is lost.
  Revision HighestRevision() const;
  // DataLoss if an object that the head record names is missing and the
  // timeline ends before it. Otherwise as CheckNoGapAfter its end.
  Status CheckEnd(const Archive& archive) const;
  // OutOfRange if a gap record says that entries after `index` were dropped.
  Status CheckNoGapAfter(const Archive& archive, LogIndex index) const;
};

// About seven requests.
StatusOr<TimelineInfo> ReadTimeline(const Archive& archive, TimelineId id);

struct Catalog {
  // Oldest first; those without a readable record come before all others.
  std::vector<TimelineInfo> timelines = {};
  std::vector<Reservation> reservations = {};  // the lowest first
  std::vector<TimelineId> promotions = {};     // those with a promoted standby

  const TimelineInfo* Find(TimelineId id) const;
  // Of all timelines, and of all timelines and reservations.
  Revision HighestArchivedRevision() const;
  Revision HighestRevision() const;
  // `id`, its parent, and so on. The last one may have expired. Timelines are
  // related if their lineages end with the same id.
  std::vector<TimelineId> Lineage(TimelineId id) const;
};

StatusOr<Catalog> ReadCatalog(const Archive& archive);

// The error for a URL without a timeline: InvalidArgument, with the right URL,
// if it is above or below an archive, and otherwise NotFound.
Status NoArchiveError(const Archive& archive);

}  // namespace strata::archive
