#pragma once

#include <functional>

#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "cmd/daemon/flags/command_line.h"

namespace strata::daemon {

// Opens the directory and serves until `wait` returns true, then lets requests
// in flight finish and closes. `wait` is called once all ports listen; false
// reopens the audit log. `pause` sleeps while startup waits for other members,
// and returns true to give up. `on_fatal` is called if the node cannot
// continue, and must end the process.
Status Serve(const StratadOptions& options, Logger* logger,
             const std::function<bool(Duration)>& pause,
             const std::function<bool()>& wait,
             const std::function<void(const Status&)>& on_fatal);

}  // namespace strata::daemon
