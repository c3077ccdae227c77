#pragma once

#include <algorithm>
#include <chrono>
#include <map>

#include "base/status.h"
#include "strata/db.h"

namespace strata::utl {

// A lease does not move to another store, and its keys must not become
// permanent there. So they expire as if it had been renewed one last time.
class LeaseDeadlines {
 public:
  LeaseDeadlines(const Db* db, Timestamp now) : db_(db), now_(now) {}

  StatusOr<Timestamp> Of(LeaseId id) {
    if (const auto known = known_.find(id); known != known_.end()) {
      return known->second;
    }
    ASSIGN_OR_RETURN(const LeaseStatus lease, db_->GetLease(id));
    const Timestamp deadline =
        now_ +
        std::min<Duration>(std::chrono::seconds(lease.ttl_seconds), kTtlMax);
    // GetLease lists the keys, which is slow only if there are many.
    if (lease.keys.size() > kFewKeys) known_.emplace(id, deadline);
    return deadline;
  }

 private:
  static constexpr size_t kFewKeys = 16;

  const Db* const db_;
  const Timestamp now_;
  std::map<LeaseId, Timestamp> known_;
};

}  // namespace strata::utl
