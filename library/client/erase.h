#pragma once

#include "base/status.h"
#include "rpc/channel/channel.h"
#include "strata/erase.h"

namespace strata::client {

// Db::EraseCompacted for all members of the channel's cluster, one at a time. A
// member that fails becomes a remnant; if all fail, returns the first error.
// `timeout` limits each of the many short calls. Blocks.
StatusOr<EraseResult> EraseCluster(Channel* channel, Duration timeout,
                                   const EraseWatch& progress);

}  // namespace strata::client
