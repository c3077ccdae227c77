#pragma once

#include <string>

#include "base/env.h"
#include "base/status.h"
#include "base/types.h"

// A log returns NotFound if it begins after the entry that its reader asks for.
// The cause is often in another file. Both functions turn that error into
// DataLoss that names the likely cause, and return any other status unchanged.
namespace strata::node {

// For a read from the newest snapshot that the log in `directory` records.
// Damage in the log may hide that record, and the segments of an earlier
// snapshot may rightly be gone. So such damage is reported instead.
Status ExplainMissingStart(const Status& status, Env* env,
                           const std::string& directory);

// For a read of the entries after `applied`, which is the last in `database`.
Status ExplainLateLog(const Status& status, const std::string& database,
                      LogIndex applied);

}  // namespace strata::node
