#ifndef STRATA_CMD_DAEMON_FLAGS_AUTH_FLAGS_H_
#define STRATA_CMD_DAEMON_FLAGS_AUTH_FLAGS_H_

#include "cmd/line/flags.h"
#include "server/options.h"

namespace strata::daemon {

// Adds the authentication flags. `auth` must outlive `flags`.
void AddAuthFlags(server::AuthOptions* auth, line::Flags* flags);

}  // namespace strata::daemon

#endif  // STRATA_CMD_DAEMON_FLAGS_AUTH_FLAGS_H_
