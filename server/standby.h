#pragma once

#include <memory>

#include "base/status.h"
#include "server/options.h"
#include "server/server.h"

namespace strata::server {

// Returns a Server that follows the archive at options.standby.url. When it is
// promoted, it restarts as an ordinary member, on a thread of its own. A new
// standby waits here until the archive has a base; hooks.pause ends the wait.
// Without that URL, this is Server::Start with the standby's metrics at 0.
StatusOr<std::unique_ptr<Server>> StartWithStandby(ServerOptions options,
                                                   ServerHooks hooks);

// Fails if the options contradict options.standby. Changes nothing.
Status CheckStandby(const ServerOptions& options);

}  // namespace strata::server
