#pragma once

#include <atomic>
#include <functional>

#include "base/status.h"
#include "node/replication/replicator.h"

namespace strata::node {

// Keeps the store's files behind the log (StoreOptions::before_flush): after a
// power loss, the log has everything they hold. `log` outlives the store and is
// null while the member is opening, when everything in the store was either
// read from disk or synced during startup.
inline std::function<Status()> LogBeforeStore(
    const std::atomic<Replicator*>* log) {
  return [log] {
    Replicator* const replicator = log->load();
    return replicator == nullptr ? Status::Ok() : replicator->SyncLog();
  };
}

}  // namespace strata::node
