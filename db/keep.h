#ifndef STRATA_DB_KEEP_H_
#define STRATA_DB_KEEP_H_

#include "base/status.h"
#include "strata/db.h"

namespace strata::api {

// The second half of Db::Purge. The result omits what concerns only other keys.
StatusOr<EraseResult> EraseAfterPurge(Db* db, const EraseWatch& progress);

}  // namespace strata::api

#endif  // STRATA_DB_KEEP_H_
