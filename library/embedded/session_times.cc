#include "library/embedded/session_times.h"

#include <chrono>
#include <vector>

#include "engine/store/lease_table.h"
#include "library/db/session_lease.h"

namespace strata::embed {

LeaseTimes* SessionTimes::File() {
  if (times_ == nullptr) {
    auto times = std::make_unique<LeaseTimes>();
    if (times->Open(env_, path_).ok()) times_ = std::move(times);
  }
  return times_.get();
}

void SessionTimes::NoteRenewal(LeaseId id) {
  if (!api::IsSessionLease(id)) return;
  const MutexLock lock(&mutex_);
  LeaseTimes* const times = File();
  if (times == nullptr) return;
  if (renewals_until_pruning_ == 0) {
    renewals_until_pruning_ = 64;
    for (const LeaseId known : times->List()) {
      if (node_->store()->leases().Find(known)) {
        ++renewals_until_pruning_;
      } else {
        times->Erase(known);
      }
    }
  }
  --renewals_until_pruning_;
  times->Set(id, Time(clock_->WallNow())).IgnoreError();
}

Duration SessionTimes::AgeOf(LeaseId id) {
  const MutexLock lock(&mutex_);
  LeaseTimes* const times = File();
  if (times == nullptr) return {};
  const Time now(clock_->WallNow());
  const Time renewed = times->GetOrSet(id, now);
  if (renewed >= Time() && renewed <= now) return now - renewed;
  times->Set(id, now).IgnoreError();  // the clock went back, or damage
  return {};
}

void SessionTimes::AgeLocks(NodeDb* db) {
  const engine::LeaseTable& leases = node_->store()->leases();
  std::vector<etcdserverpb::InternalRaftRequest> requests;
  for (const engine::LeaseRecord& lease : leases.List()) {
    if (!api::IsSessionLease(lease.id)) continue;
    std::vector<std::string> locks = leases.Keys(lease.id);
    const size_t others = std::erase_if(locks, [&](const std::string& key) {
      return !api::IsNamedAfter(key, lease.id);
    });
    if (locks.empty()) continue;
    const Duration left =
        std::chrono::seconds(lease.ttl_seconds) - AgeOf(lease.id);
    // A session's other keys get the full TTL, as those of any lease do.
    if (others == 0) node_->ShortenLease(lease.id, left);
    if (left > Duration()) continue;
    // The program's first call must not overtake the expiry.
    for (const std::string& key : locks) {
      requests.emplace_back().mutable_delete_range()->set_key(key);
    }
  }
  std::vector<NodeDb::GroupedWrite> writes;
  writes.reserve(requests.size());
  for (auto& request : requests) writes.push_back({.request = &request});
  // After an error, such as a full disk, the store must still open.
  if (!writes.empty()) db->WriteGroup(writes);
}

}  // namespace strata::embed
