#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "node/limits/callers/ledger.h"

namespace strata::rpc {

class AuditLog;  // rpc/callers/audit_log.h

// The metrics of the busiest callers, and of the audit log. Thread-safe.
//
// The counters of "others" never fall, although callers leave it when they
// become busy: each scrape adds what the callers that it does not list have
// used since the last one.
class CallerMetrics {
 public:
  static constexpr size_t kListedCallers = 30;

  // Both outlive this object; `audit` may be null.
  CallerMetrics(const node::CallerLedger* ledger, const AuditLog* audit)
      : ledger_(ledger), audit_(audit) {}

  std::string Text();

 private:
  using Counters = std::array<double, 8>;

  static Counters CountersOf(const node::CallerUsage& usage);
  // `all` has every caller. The first `listed` are not among the others.
  void UpdateOthers(const std::vector<node::CallerUsage>& all, size_t listed)
      REQUIRES(mutex_);

  const node::CallerLedger* const ledger_;
  const AuditLog* const audit_;

  // As of the last scrape.
  Mutex mutex_;
  std::map<std::string, Counters> callers_ GUARDED_BY(mutex_);
  Counters sum_ GUARDED_BY(mutex_) = {};
  Counters others_ GUARDED_BY(mutex_) = {};
};

}  // namespace strata::rpc
