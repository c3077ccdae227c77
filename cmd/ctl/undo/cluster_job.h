#pragma once

#include <functional>

#include "base/status.h"
#include "cmd/ctl/undo/cluster.h"
#include "cmd/ctl/undo/plan.h"
#include "library/db/undo/applier.h"

namespace strata::ctl::undo {

using strata::undo::Fate;

// Runs ApplyChanges on a saved plan, and waits out short outages. After an
// error or a crash, another call continues.
Status ApplyPlan(Cluster* cluster, Plan* plan,
                 const std::function<void(const Change&, Fate)>& report);

// An ApplyOptions::retry.
std::function<bool(const Status&, bool)> WaitOutOutages(const Cluster& cluster);

}  // namespace strata::ctl::undo
