#pragma once

#include <cstdint>
#include <string_view>

#include "base/status.h"
#include "extras/kubernetes/object.h"
#include "library/db/undo/change.h"
#include "strata/db.h"

// Fits a planned write to what controllers have written since the plan.
namespace strata::kubernetes {

// For Change::intent. Never 0. REQUIRES: it is not null
uint64_t HashIntent(const Tree& object);

// A newer status is no conflict, and stays. Returns kPending if `change` now
// applies to `now`.
undo::Fate Rebase(const KeyValue& now, undo::Change* change);

// As Job::Reconsider. `root` is empty for a plan that copies bytes.
StatusOr<undo::Fate> Reconsider(Db* db, std::string_view root,
                                undo::Change* change);

}  // namespace strata::kubernetes
