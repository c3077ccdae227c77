#ifndef STRATA_DB_KEEP_H_
#define STRATA_DB_KEEP_H_

#include <functional>

#include "base/status.h"
#include "strata/db.h"

namespace strata::api {

// The second half of Db::Purge; `purged` is the result of the first. It omits
// what concerns only other keys. While the erasure waits, it polls
// `waits_for_caller`, which may be null, and gives up if that is true.
StatusOr<EraseResult> EraseAfterPurge(
    Db* db, StatusOr<EraseResult> purged, const EraseWatch& progress,
    const std::function<bool()>& waits_for_caller = nullptr);

}  // namespace strata::api

#endif  // STRATA_DB_KEEP_H_
