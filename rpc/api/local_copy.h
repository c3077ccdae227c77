#pragma once

#include "base/status.h"
#include "node/node.h"
#include "node/replication/lost_log.h"

namespace strata::rpc {

// For whatever serves the node's data without ReadIndex. Unavailable if the
// node has lost its replication log, so that the client tries another instance.
inline Status CheckLocalCopy(const node::Node& node) {
  const Status lost = node::CheckLogNotLost(node.replication());
  return lost.ok() ? lost : UnavailableError(lost.message());
}

}  // namespace strata::rpc
