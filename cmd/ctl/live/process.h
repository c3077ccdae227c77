#pragma once

#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "base/cli/outcome.h"

namespace strata::ctl {

// Runs a program to completion, with this process's output, an empty input and
// additional variables. A failure has its exit status, and the message of Go's
// os/exec: "exit status 3", "signal: killed". A request to `stop` sends
// SIGTERM to the program and to the processes that descend from it.
line::Outcome RunProgram(
    const std::vector<std::string>& words,
    const std::vector<std::pair<std::string, std::string>>& variables,
    const std::stop_token& stop = {});

}  // namespace strata::ctl
