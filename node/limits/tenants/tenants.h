#pragma once

#include <atomic>
#include <functional>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/store.h"
#include "node/auth/auth_store.h"
#include "node/limits/tenants/limit.h"
#include "node/limits/tenants/prefix_counter.h"
#include "node/limits/tenants/prefix_gate.h"
#include "node/limits/tenants/prefix_ledger.h"
#include "node/limits/tenants/prefix_survey.h"
#include "node/limits/tenants/usage.h"

namespace strata::node {

class CallerLedger;  // node/limits/callers/ledger.h

// One member's limits, and the usage of its prefixes. Limits are checked only
// before a request is proposed, so members whose limits or counts differ still
// apply the log alike. Thread-safe, except as noted.
class Tenants {
 public:
  // All outlive this object.
  struct Deps {
    engine::Store* store = nullptr;
    const AuthStore* auth = nullptr;
    CallerLedger* callers = nullptr;
    Loop* loop = nullptr;  // counts and surveys
    Logger* logger = nullptr;
  };
  using ReportDone = std::function<void(StatusOr<UsageReport>)>;

  // Unless `enabled`, the stored limits are ignored.
  Tenants(const Deps& deps, bool enabled);
  ~Tenants() { Stop(); }

  // On the apply thread. Restore reads the limits from the store: call it at
  // the start, and whenever the store's content has been replaced.
  Status Restore();
  void Install(const Limits& limits);

  Limits limits() const;
  std::vector<PrefixUsage> limited() const { return ledger_.List(); }
  // Null if no prefix has a limit.
  const PrefixGate* gate() const {
    return limits_prefixes_.load(std::memory_order_acquire) ? &gate_ : nullptr;
  }

  // Measures the prefixes, and calls `done` once, on any thread, with a report
  // that has only them and the limits.
  void Measure(ReportDone done);
  // Such a report for a caller that cannot wait, and asks regularly. Large
  // prefixes may be some minutes old, and `largest` is empty at first.
  UsageReport Glance();
  // Soon logs the prefixes that hold the most space; at most once a minute.
  void WarnOfLargest();

  // Ends the background work. The store is not used after this returns.
  void Stop();

 private:
  // Whether `*due` has come; if so, sets it to `period` from now.
  bool TakeTurn(Time* due, Duration period) REQUIRES(mutex_);

  const Deps deps_;
  const bool enabled_;
  std::atomic<bool> limits_prefixes_ = false;

  mutable Mutex mutex_;
  Limits limits_ GUARDED_BY(mutex_);
  Time next_survey_ GUARDED_BY(mutex_);
  Time next_warning_ GUARDED_BY(mutex_) = Time::min();

  PrefixLedger ledger_;
  PrefixCounter counter_;
  const PrefixGate gate_;
  PrefixSurvey survey_;
};

}  // namespace strata::node
