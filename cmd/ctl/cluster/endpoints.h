#pragma once

#include <string>
#include <vector>

#include "cmd/ctl/command.h"

// For commands that query each member separately.
namespace strata::ctl {

// --cluster. `all` outlives the flags.
void AddClusterFlag(bool* all, Flags* flags);

// Returns --endpoints or, with `all`, the client URLs of all members.
StatusOr<std::vector<std::string>> Endpoints(Context& context, bool all);

}  // namespace strata::ctl
