#pragma once

#include "strata/db.h"

namespace strata::api {

// For a Db whose views of the present hide overdue keys. Without a view, only
// the first read of a transaction would hide them, because the others name its
// revision. REQUIRES: no other thread uses `db` yet
void ReadTransactionsFromViews(Db* db);

}  // namespace strata::api
