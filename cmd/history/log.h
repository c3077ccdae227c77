#ifndef STRATA_CMD_HISTORY_LOG_H_
#define STRATA_CMD_HISTORY_LOG_H_

#include <cstddef>
#include <functional>

#include "base/status.h"
#include "strata/db.h"

namespace strata::history {

struct LogRequest {
  // `after` and `until` are set. Without prev_kv, values are left out too.
  ChangesOptions changes = {};
  // Memory is bounded by this, or else by the changes of one revision.
  size_t buffer_bytes = 32 << 20;
};

// Visits changes, the newest revision first, until `visit` returns false. The
// changes of one revision keep their order, unless their keys' histories begin
// at different revisions. The walk leaves out what Db::Gaps lists.
Status VisitNewestFirst(Db* db, const LogRequest& request,
                        const std::function<bool(const WatchedChange&)>& visit);

}  // namespace strata::history

#endif  // STRATA_CMD_HISTORY_LOG_H_
