#ifndef STRATA_SERVER_CALLERS_LEDGER_H_
#define STRATA_SERVER_CALLERS_LEDGER_H_

#include <cstddef>
#include <vector>

#include "base/loop.h"
#include "server/callers/caller.h"

namespace strata::server {

// The usage and the limits of one member's callers. Thread-safe.
class CallerLedger {
 public:
  explicit CallerLedger(const Loop*) {}

  // Replaces all limits.
  void SetLimits(LimitsByCaller) {}
  // The `max_callers` busiest callers, the busiest first, then kOtherCallers if
  // there are more.
  std::vector<CallerUsage> Usage(size_t /*max_callers*/) const { return {}; }
};

}  // namespace strata::server

#endif  // STRATA_SERVER_CALLERS_LEDGER_H_
