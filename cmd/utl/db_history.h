#ifndef STRATA_CMD_UTL_DB_HISTORY_H_
#define STRATA_CMD_UTL_DB_HISTORY_H_

#include <functional>
#include <memory>

#include "base/status.h"
#include "cmd/history/show.h"
#include "cmd/utl/context.h"
#include "cmd/utl/live_store.h"
#include "strata/db.h"

namespace strata::utl {

// Opens the directory read-only, whether or not Strata has it open. The Db has
// the writes that are only in the log.
StatusOr<std::unique_ptr<Db>> OpenHistory(const Context& context,
                                          const LiveTarget& target);

// Runs one of the commands of cmd/history/ on that Db.
Status ShowOnDirectory(
    const Context& context, const LiveTarget& target,
    const std::function<Status(Db*, const history::Screen&)>& show);

}  // namespace strata::utl

#endif  // STRATA_CMD_UTL_DB_HISTORY_H_
