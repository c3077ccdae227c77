#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "library/archived/replays.h"

namespace strata::archived {

// What one scratch store holds: a base, and the entries up to the next one.
struct Stretch {
  const archive::TimelineInfo* timeline = nullptr;
  archive::Position base = {};
  archive::Position last = {};  // its revision is known
};

// The stretches of a timeline and its ancestors, in the order of revisions;
// at least one. An empty `timeline` is the newest. A base that no entries lead
// to is also a stretch by itself, for the history inside it.
//
// The changes that a restore has discarded are included, unless it has used
// their revisions again.
StatusOr<std::vector<Stretch>> ListStretches(Replays* replays,
                                             const std::string& timeline);

}  // namespace strata::archived
