#ifndef STRATA_INCLUDE_STRATA_C_MANY_H_
#define STRATA_INCLUDE_STRATA_C_MANY_H_

#include "strata/c.h"

// Db::GetMany in the C API. Each call reads `count` keys at one revision, in
// less time than a get for each. The result has a record for each key, in the
// same order. The record of a missing key is empty, and has `deleted` set.

#ifdef __cplusplus
extern "C" {
#endif

// A `revision` of 0 is the current one.
const strata_error* strata_get_many(strata_db* db, const strata_bytes* keys,
                                    size_t count, int64_t revision,
                                    const strata_result** result);
const strata_error* strata_view_get_many(strata_view* view,
                                         const strata_bytes* keys, size_t count,
                                         const strata_result** result);
// After STRATA_COMPACTED, call strata_transaction_commit to begin a retry.
const strata_error* strata_transaction_get_many(strata_transaction* txn,
                                                const strata_bytes* keys,
                                                size_t count,
                                                const strata_result** result);

#ifdef __cplusplus
}  // extern "C"
#endif

#endif  // STRATA_INCLUDE_STRATA_C_MANY_H_
