#pragma once

#include <string>

#include "base/cli/flags.h"
#include "cmd/daemon/flags/logger.h"

namespace strata::daemon {

// Adds etcd's logging flags. `rotation` receives the rotation JSON unparsed,
// because etcd parses it only if rotation is enabled.
void AddLoggingFlags(LogOptions* log, std::string* rotation,
                     line::Flags* flags);

}  // namespace strata::daemon
