#pragma once

#include <string_view>

#include "base/cli/flags.h"
#include "base/status.h"
#include "cmd/daemon/flags/command_line.h"

namespace strata::daemon {

// Whether the flag `name`, which must exist, was given a non-empty value.
bool HasValue(const line::Flags& flags, std::string_view name);

// Runs once all flags are set: derives the options that depend on others, and
// rejects invalid combinations. Reads no file.
Status CompleteOptions(const line::Flags& flags, StratadOptions* options);

}  // namespace strata::daemon
