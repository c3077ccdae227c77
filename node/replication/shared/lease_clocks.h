#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/types.h"

namespace strata::node {

// When the leases of a shared log end, by this instance's clock. The instance
// knows only bounds for the time at which an entry was committed, so it keeps
// two for each lease. It reports the earlier and expires at the later, so no
// leader expires a lease sooner than any instance has reported. Not
// thread-safe.
class LeaseClocks {
 public:
  // An entry, and the bounds for the time of its commit.
  struct Commit {
    LogIndex index = {};
    std::optional<Time> after = std::nullopt;  // empty: it may be of any age
    Time before = {};
  };
  // The bounds of one lease, as one instance passes them to another.
  struct Left {
    LeaseId id = {};
    Duration least = {};
    Duration most = {};
  };

  // Gives the lease its full time, and `extra`.
  void Renew(LeaseId id, int64_t ttl_seconds, const Commit& commit,
             Duration extra = {});
  // Adds `pause` to every lease, up to its full time and `grace`, and leaves
  // each at least `grace`.
  void Extend(Duration pause, Duration grace, const Commit& commit);
  // Takes bounds that another instance had after `asked`, when it had read up
  // to `basis`, for a lease that is not known and has not changed since.
  void Learn(const Left& left, LogIndex basis, Time asked, Time now);
  void Forget(LeaseId id);

  // Zero for a lease that is not known; empty if there is no such lease.
  std::optional<Duration> LeastLeft(LeaseId id, Time now) const;
  std::vector<Left> List(Time now) const;
  // The leases by their later bound.
  const std::set<std::pair<Time, LeaseId>>& by_due() const { return by_due_; }
  bool Contains(LeaseId id) const { return clocks_.contains(id); }
  // Whether every lease has an earlier bound.
  bool all_known() const { return unknown_ == 0; }

 private:
  struct Clock {
    int64_t ttl_seconds = 0;
    LogIndex changed_at = {};
    std::optional<Time> earliest = std::nullopt;
    Time latest = {};
  };

  void Set(LeaseId id, const Clock& clock);

  std::unordered_map<LeaseId, Clock> clocks_;
  std::set<std::pair<Time, LeaseId>> by_due_;
  size_t unknown_ = 0;
};

}  // namespace strata::node
