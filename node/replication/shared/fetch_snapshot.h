#pragma once

#include <string>

#include "base/status.h"
#include "node/common/options.h"
#include "node/replication/shared/log_state.h"
#include "strata/replication.h"

namespace strata::node {

// Fetches the log's newest snapshot into `snap_directory`, and verifies it.
// Returns its state; the file is at IncomingDatabasePath of the state's index.
// NotFound if the log has no snapshot. Blocks.
StatusOr<LogState> FetchDatabase(Replication* log, const NodeDeps& world,
                                 const std::string& snap_directory,
                                 Compression compression);

// Removes what FetchDatabase has left in `snap_directory`.
Status RemoveFetched(Env* env, const std::string& snap_directory);

}  // namespace strata::node
