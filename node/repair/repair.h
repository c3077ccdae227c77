#pragma once

#include <string>

#include "base/status.h"
#include "strata/repair.h"

namespace strata::node::repair {

// Does the work of RepairStore (strata/repair.h). It runs on the caller's
// thread, and ignores the file modes in `options`, which RepairOptions::env
// must apply. README.md follows one store through the steps.
StatusOr<RepairReport> RepairDirectory(const std::string& damaged,
                                       const std::string& directory,
                                       const RepairOptions& options);

}  // namespace strata::node::repair
