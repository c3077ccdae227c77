#ifndef STRATA_DB_UNDO_REVERT_H_
#define STRATA_DB_UNDO_REVERT_H_

#include "base/status.h"
#include "strata/transaction.h"

namespace strata::undo {

// Transaction::Revert. `txn` is from Transaction::Begin(db), and open.
StatusOr<RevertResult> RevertIn(Db* db, Transaction& txn,
                                const RevertOptions& options);

}  // namespace strata::undo

#endif  // STRATA_DB_UNDO_REVERT_H_
