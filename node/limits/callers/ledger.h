#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/types.h"
#include "node/limits/callers/caller.h"

namespace strata::node {

class CallerAccount;  // node/limits/callers/account.h

// Adds the totals, rates, watchers and leases of `usage` to those of `sum`.
void AddUsage(const CallerUsage& usage, CallerUsage* sum);

// The usage and the limits of one member's callers, in memory. Thread-safe.
//
// An account is shared with the calls, streams and leases of its caller, and is
// forgotten only if it has none. Its totals then move to kOtherCallers, so the
// sum over all callers never falls.
class CallerLedger {
 public:
  // Further callers share the account of kOtherCallers, which has no limits,
  // unless they have limits of their own.
  static constexpr size_t kMaxCallers = 8192;

  explicit CallerLedger(const Loop* clock);

  // Replaces all limits.
  void SetLimits(LimitsByCaller limits);
  // The `max_callers` busiest callers, the busiest first, then kOtherCallers if
  // there are or were more.
  std::vector<CallerUsage> Usage(size_t max_callers) const;
  // Empty if that caller has no account.
  std::optional<CallerUsage> UsageOf(std::string_view caller) const;
  // Call once a second: samples the rates, and makes space for new callers.
  void Tick();

  // Takes a lock that all callers share, so keep the result.
  std::shared_ptr<CallerAccount> AccountOf(std::string_view caller);

  // A lease belongs to the caller that it was granted to. That is not stored,
  // so a lease from before this member's start, or from a snapshot, has none.
  void LeaseGranted(LeaseId id, std::shared_ptr<CallerAccount> owner);
  void LeaseEnded(LeaseId id);
  void KeepLeases(const std::function<bool(LeaseId)>& exists);
  // Empty if the owner is not known.
  std::string OwnerOf(LeaseId id) const;

 private:
  CallerLimits LimitsOf(std::string_view caller) const REQUIRES(mutex_);

  const Loop* const clock_;
  const std::shared_ptr<CallerAccount> others_;

  mutable Mutex mutex_;
  LimitsByCaller limits_ GUARDED_BY(mutex_);
  // The keys are the accounts' names.
  std::map<std::string_view, std::shared_ptr<CallerAccount>> accounts_
      GUARDED_BY(mutex_);
  CallerUsage forgotten_ GUARDED_BY(mutex_);

  mutable Mutex leases_mutex_;
  std::unordered_map<LeaseId, std::shared_ptr<CallerAccount>> owners_
      GUARDED_BY(leases_mutex_);
};

}  // namespace strata::node
