#pragma once

#include <optional>

#include "library/db/txn/attempt.h"

namespace strata::api {

// Sends the attempt's Txn. Returns nullopt after a conflict.
StatusOr<std::optional<WriteResult>> CommitAttempt(Db* db, Attempt* attempt);

// Whether a Txn may have this many compares, or operations.
bool AllowsOperations(Db* db, size_t count);

}  // namespace strata::api
