#ifndef STRATA_DB_TXN_VIEW_READS_H_
#define STRATA_DB_TXN_VIEW_READS_H_

#include "strata/db.h"

namespace strata::api {

// For a Db whose views of the present hide overdue keys. Without a view, only
// the first read of a transaction would hide them, because the others name its
// revision. REQUIRES: no other thread uses `db` yet
void ReadTransactionsFromViews(Db* db);

}  // namespace strata::api

#endif  // STRATA_DB_TXN_VIEW_READS_H_
