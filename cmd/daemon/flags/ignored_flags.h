#pragma once

#include <string>
#include <vector>

#include "base/cli/flags.h"

namespace strata::daemon {

// Adds the flags of any etcd release that have no effect here, so that etcd's
// command lines, environments and files work. A value that asks for a missing
// feature draws a warning, or an error if it cannot be ignored (such as v2
// discovery). `warnings` must outlive the set.
void AddIgnoredFlags(std::vector<std::string>* warnings, line::Flags* flags);

}  // namespace strata::daemon
