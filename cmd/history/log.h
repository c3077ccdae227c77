#pragma once

#include <functional>

#include "base/status.h"
#include "strata/db.h"

namespace strata::history {

// Visits the known changes in the order of a log, until `visit` returns false:
// the newest revision first, and the changes of each as they were made. It
// holds one revision in memory.
Status VisitNewestFirst(Db* db, ChangesOptions options,
                        const std::function<bool(const WatchedChange&)>& visit);

}  // namespace strata::history
