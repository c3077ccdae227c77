#pragma once

#include "base/status.h"
#include "node/replication/replicator.h"

namespace strata::node {

// Whether `trouble` means that the local copy no longer belongs to the log, or
// cannot advance with it. An outage or a refused login does not.
inline bool IsLogLost(const Status& trouble) {
  return trouble.code() == Code::kDataLoss ||
         trouble.code() == Code::kFailedPrecondition ||
         trouble.code() == Code::kUnimplemented;
}

// Why the local copy must serve no read, watch or backup, or OK.
inline Status CheckLogNotLost(const ReplicatorStatus& status) {
  return IsLogLost(status.trouble) ? status.trouble : Status::Ok();
}

}  // namespace strata::node
