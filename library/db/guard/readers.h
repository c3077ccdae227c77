#pragma once

#include <memory>

#include "strata/db.h"

// These wrap what a call returns, so that its own calls go through RunCall too.
// If the store is reopened, they return errors.
// REQUIRES: called inside RunCall
namespace strata::api {

StatusOr<ReadView> GuardReader(StatusOr<ReadView> view);
ChangeIterator GuardReader(ChangeIterator changes);
DiffIterator GuardReader(DiffIterator diff);
StatusOr<std::unique_ptr<WatchReader>> GuardReader(
    StatusOr<std::unique_ptr<WatchReader>> reader);

}  // namespace strata::api
