#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "base/status.h"
#include "node/replication/replicator.h"
#include "node/replication/shared/appender.h"
#include "node/replication/shared/envelope.h"
#include "node/replication/shared/lease_clocks.h"
#include "node/replication/shared/shared_context.h"

namespace strata::node {

// Leases on a shared log. Renewals are entries, so every instance tracks every
// lease, and a new leader continues with the time that is left. An instance
// that has loaded or replayed a lease asks the others for that time. If it
// leads and knows of no other, or none replies, it gives every lease its full
// time.
//
// The leader expires a lease by an entry that is void if a renewal precedes it
// (LogState), so a second or a paused leader does no harm. No lease expires
// because the log was unavailable: after an interruption the leader first
// extends every lease by its length. To notice that the log takes no entries,
// it appends probes during a lease's last second. A failover may have lost
// renewals, so every lease then gets its full time.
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

  // Starts over with the leases in the store, whose times are not known.
  void Load();
  // Waits until they are, or the log fails, or for one timeout. Not on the
  // loop.
  void AwaitKnown();
  // The entry has taken effect.
  void Applied(const Envelope& header);
  // The result of a call of IsLeader.
  void Polled(const StatusOr<bool>& leader, Time began);
  void SetLeading(bool leading);
  // Whether an expiry waits for the next call of IsLeader.
  bool awaits_poll() const { return probed_.has_value(); }
  void Tick();

 private:
  // A request for the leases' times.
  struct Question {
    LogIndex index = {};
    Time at = {};
  };

  LeaseClocks::Commit LastCommit() const;
  void RenewAll(const LeaseClocks::Commit& commit);
  void Noted(const Envelope& header);
  void Learn(LogIndex basis, std::string_view numbers);
  bool InContact() const;
  bool MayExpire() const;
  // Appends an entry, and notices a stall. `done` may be null.
  void Send(const Envelope& header, std::function<void(bool ok)> done);
  void Restart();
  void Ask();
  void Answer();
  void Extend(Time first_due);
  void Probe();
  void ExpireDueAt(Time time);

  SharedContext* const context_;
  Appender* const appender_;
  std::atomic<uint64_t> renewed_ = 0;
  std::atomic<uint64_t> expired_ = 0;

  bool polled_ = false;
  Time next_attempt_ = {};         // of an entry that is repeated
  uint64_t restarted_for_ = 0;     // SharedContext::failovers at the restart
  size_t in_flight_ = 0;           // entries other than renewals
  std::optional<Question> asked_;  // this instance's first; when it was sent
  std::optional<Question>
      heard_;  // another's without an answer; when it was read
  // A probe that has been applied: when it was sent, and when it was applied.
  std::optional<SharedContext::Interval> probed_;

  mutable Mutex mutex_;
  CondVar settled_;
  bool failing_ GUARDED_BY(mutex_) = false;  // the last entry was not applied
  Random random_ GUARDED_BY(mutex_);
  LeaseClocks clocks_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
