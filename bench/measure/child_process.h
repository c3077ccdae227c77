#pragma once

#include <functional>
#include <string>

#include "base/status.h"
#include "bench/measure/monitor.h"

namespace strata::bench {

// Runs `work` in a forked process, and returns its result. The child gets
// SIGTERM if this process is interrupted or dies. A crash is an error.
// REQUIRES: this process has no other thread
StatusOr<std::string> RunInChild(
    const std::function<StatusOr<std::string>()>& work, const Monitor& monitor);

}  // namespace strata::bench
