#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/restore/replay_options.h"
#include "extras/archive/restore/replayer.h"

namespace strata::archive {

// Carries out `plan` in `directory`, which is replaced. Blocks. Errors name the
// object, and the last point that can be restored.
StatusOr<std::unique_ptr<Replayer>> ReplayPlan(const Archive& archive,
                                               const RestorePlan& plan,
                                               const std::string& directory,
                                               const ReplayOptions& options);
// Continues to the end of a later plan of the same timeline.
Status ContinueReplay(const Archive& archive, const RestorePlan& plan,
                      const ReplayOptions& options, Replayer* replayer);

}  // namespace strata::archive
