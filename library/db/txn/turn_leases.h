#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/loop.h"
#include "strata/db.h"

// Leases without keys, as signals between the transactions of several
// processes. They need no permission, and no range, watch or revision shows
// them. They are only about fairness, so an error just omits a signal. Each
// object is used by one thread at a time.
namespace strata::api {

// A lease with a longer TTL is not a transaction's.
inline constexpr std::chrono::seconds kTurnMax(60);

std::optional<LeaseStatus> FindTurnLease(const Db* db, LeaseId id);
// Does not throw.
void RevokeTurnLease(Db* db, LeaseId id);

// A place in a queue of processes. It expires soon after the last IsFirst.
class Ticket {
 public:
  explicit Ticket(Db* db) : db_(db) {}

  // Takes the ID after the highest that exists in (base, base + count).
  bool Take(LeaseId base, int64_t count, Time now);
  // Whether all lower tickets are gone.
  bool IsFirst(Time now);
  void Release(Time now);

 private:
  Db* const db_;
  LeaseId id_;
  Time renewed_{};
  std::vector<LeaseId> earlier_;  // in ascending order
};

// The leases that one transaction has granted.
class HeldLeases {
 public:
  explicit HeldLeases(Db* db) : db_(db) {}

  enum class Result { kGranted, kRenewed, kHeldByOther, kFailed };
  Result Hold(LeaseId id, int64_t ttl_seconds, Time now);
  bool Has(LeaseId id) const { return expiries_.contains(id); }
  void Release(LeaseId id, Time now);

 private:
  Db* const db_;
  // At the earliest. Afterwards, the ID may be another transaction's.
  std::map<LeaseId, Time> expiries_;
};

}  // namespace strata::api
