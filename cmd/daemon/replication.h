#pragma once

#include <memory>

#include "base/status.h"
#include "cmd/daemon/flags/command_line.h"
#include "strata/logger.h"
#include "strata/replication.h"

namespace strata::daemon {

// A plug-in object for --replication-url, which must be set.
std::shared_ptr<Replication> NewReplication(const StratadOptions& options,
                                            Logger* logger);

// Fails if no database could accept the --replication-* flags. Does not
// connect.
Status CheckReplication(const StratadOptions& options);

}  // namespace strata::daemon
