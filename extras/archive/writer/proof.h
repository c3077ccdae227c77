#pragma once

#include <cstdint>
#include <optional>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/writer/history.h"

// Whether a timeline is this store's own history. Cluster ids, terms and
// indexes prove nothing: they repeat after a restore, in a copy of a directory,
// and between clusters with the same flags. These functions block.
namespace strata::archive {

// The newest objects of a timeline.
struct TimelineEnd {
  std::optional<SegmentName> segment = std::nullopt;
  std::optional<BaseName> base = std::nullopt;
  LogIndex gap = {};  // the last entry of the newest gap

  // Of the segment or the base, whichever is later.
  Position position() const;
  // Whether position() can be restored.
  bool restorable() const { return base && base->position.index >= gap; }
};

// `known` is a segment that the timeline had, which shortens the search.
StatusOr<TimelineEnd> ReadEnd(const Archive& archive, TimelineId id,
                              const std::optional<SegmentName>& known);

enum class Verdict : uint8_t {
  kOwn,
  kForeign,  // an entry differs, so this is permanent
  kUnknown   // nothing overlaps; that may change
};

// Checks the timeline up to entry `top`, which both it and `history` have
// reached. It compares entries backwards, until one has a request id or is at
// `proven`, up to which an earlier proof holds.
//
// DataLoss if an equal entry led to another revision: a store has diverged.
StatusOr<Verdict> Prove(const Archive& archive, const TimelineEnd& end,
                        LogIndex top, std::optional<LogIndex> proven,
                        History* history);

// As Prove, for a timeline that the member is not on, up to the last entry that
// both have. It also compares the fingerprint at the end, which needs no
// overlap, and proves no timeline that has lost an end which it cannot vouch
// for.
StatusOr<Verdict> ProveToJoin(const Archive& archive, TimelineId id,
                              const TimelineEnd& end, LogIndex top,
                              std::optional<LogIndex> proven, History* history);

// The revision after an entry of the timeline; 0 if it is unknown.
StatusOr<Revision> ArchivedRevision(const Archive& archive,
                                    const TimelineEnd& end, LogIndex index);

}  // namespace strata::archive
