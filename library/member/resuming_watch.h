#pragma once

#include <memory>

#include "base/status.h"
#include "library/member/db_slot.h"
#include "strata/db.h"

namespace strata::server {

// Watches the slot's Db. If a new node replaces it, the watch continues there,
// without missing or repeating a change.
StatusOr<std::unique_ptr<WatchReader>> NewResumingWatch(
    std::shared_ptr<const DbSlot> slot, const WatchRequest& request);

}  // namespace strata::server
