#pragma once

#include "cmd/line/flags.h"
#include "server/options.h"

namespace strata::daemon {

// Adds the authentication flags. `auth` must outlive `flags`.
void AddAuthFlags(server::AuthOptions* auth, line::Flags* flags);

}  // namespace strata::daemon
