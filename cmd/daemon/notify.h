#pragma once

#include <string>

#include "base/status.h"

namespace strata::daemon {

// Tells systemd that a unit of Type=notify has started. `socket` is the value
// of NOTIFY_SOCKET; does nothing if it is empty.
Status NotifyReady(const std::string& socket);

}  // namespace strata::daemon
