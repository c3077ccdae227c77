#ifndef STRATA_SERVER_REPAIR_REPAIR_H_
#define STRATA_SERVER_REPAIR_REPAIR_H_

#include <string>

#include "base/status.h"
#include "strata/repair.h"

namespace strata::server::repair {

// As RepairStore, but on the caller's thread, and with RepairOptions::env as it
// is. README.md describes the steps.
StatusOr<RepairReport> RepairDirectory(const std::string& damaged,
                                       const std::string& directory,
                                       const RepairOptions& options);

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_REPAIR_H_
