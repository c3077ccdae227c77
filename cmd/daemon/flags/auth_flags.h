#pragma once

#include "base/cli/flags.h"
#include "node/common/options.h"

namespace strata::daemon {

// Adds the authentication flags. `auth` must outlive `flags`.
void AddAuthFlags(node::AuthOptions* auth, line::Flags* flags);

}  // namespace strata::daemon
