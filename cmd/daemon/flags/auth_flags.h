#pragma once

#include "base/cli/flags.h"
#include "node/common/options.h"

namespace strata::daemon {

// Adds the authentication flags. `auth` must outlive `flags`.
void AddAuthFlags(server::AuthOptions* auth, line::Flags* flags);

}  // namespace strata::daemon
