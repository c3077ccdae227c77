#include "library/db/txn/view_reads.h"

#include <string>

#include "library/db/txn/turn_queue.h"

namespace strata::api {

void ReadTransactionsFromViews(Db* db) {
  std::string prefix;
  TurnQueue::Of(db, &prefix)->set_reads_views();
}

}  // namespace strata::api
