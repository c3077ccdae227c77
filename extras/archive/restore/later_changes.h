#pragma once

#include <string>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/restore/replay_options.h"
#include "extras/archive/restore/replayer.h"

namespace strata::archive {

// Keeps a restore of an earlier point from exposing what the store's owner has
// protected since. `point` has replayed `plan`, and is to move to
// `new_revision`.
//
// Repeats the archive's later purges in `point`, and reports that through
// ReplayOptions::warn. A key whose value such a purge has removed is deleted.
// Returns FailedPrecondition if the keys of a purge are unknown, or if
// authentication was turned on later. ReplayOptions can allow each of these.
//
// Blocks, and replays later points, one at a time, below `scratch_parent`.
Status HonorLaterChanges(const Archive& archive, const RestorePlan& plan,
                         Revision new_revision,
                         const std::string& scratch_parent,
                         const ReplayOptions& options, Replayer* point);

}  // namespace strata::archive
