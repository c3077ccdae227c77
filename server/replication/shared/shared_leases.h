#ifndef STRATA_SERVER_REPLICATION_SHARED_SHARED_LEASES_H_
#define STRATA_SERVER_REPLICATION_SHARED_SHARED_LEASES_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "base/status.h"
#include "server/replication/replicator.h"
#include "server/replication/shared/appender.h"
#include "server/replication/shared/envelope.h"
#include "server/replication/shared/shared_context.h"

namespace strata::server {

// Leases on a shared log. Renewals are entries, so every instance tracks every
// lease, from the time at which it applied the grant or the last renewal.
//
// The leader expires a lease by an entry that is void if a renewal precedes it
// (LogState), so a second or a paused leader does no harm. No lease expires
// because the log was unavailable: a new leader, and one that has noticed an
// interruption, first gives every lease its full time again. To notice that the
// log takes no entries, it appends probes during a lease's last second.
//
// Bound to the loop, except for the methods of LeaseKeeper.
class SharedLeases final : public LeaseKeeper {
 public:
  SharedLeases(SharedContext* context, Appender* appender, uint64_t seed)
      : context_(context), appender_(appender), random_(seed) {}

  // LeaseKeeper.
  LeaseId NewLeaseId() override;
  void RenewLease(LeaseId id,
                  std::function<void(StatusOr<int64_t>)> reply) override;
  StatusOr<Duration> LeaseTimeLeft(LeaseId id) const override;
  std::vector<LeaseId> Leases() const override;
  uint64_t renewed() const override { return renewed_; }
  uint64_t expired() const override { return expired_; }

  // Gives all leases in the store their full time.
  void RestartClocks();
  // The entry has taken effect in the store.
  void Applied(const Envelope& header);
  // The result of a call of IsLeader.
  void Polled(const StatusOr<bool>& leader);
  void Tick();

 private:
  bool InContact() const;
  void Restart();
  void Probe();
  void ExpireDueAt(Time time);
  void SetDue(LeaseId id, int64_t ttl_seconds, Duration extra) REQUIRES(mutex_);
  void Forget(LeaseId id) REQUIRES(mutex_);

  SharedContext* const context_;
  Appender* const appender_;
  std::atomic<uint64_t> renewed_ = 0;
  std::atomic<uint64_t> expired_ = 0;

  Time polled_at_ = {};
  Time next_probe_ = {};
  uint64_t made_up_for_ = 0;  // SharedContext::interruptions at the restart
  size_t in_flight_ = 0;      // restarts, probes and expiries

  mutable Mutex mutex_;
  Random random_ GUARDED_BY(mutex_);
  std::unordered_map<LeaseId, Time> due_ GUARDED_BY(mutex_);
  std::set<std::pair<Time, LeaseId>> by_due_ GUARDED_BY(mutex_);
};

}  // namespace strata::server

#endif  // STRATA_SERVER_REPLICATION_SHARED_SHARED_LEASES_H_
