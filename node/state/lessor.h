#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/loop/tasks.h"
#include "base/loop/timing_wheel.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/store/lease_table.h"

namespace strata::node {

// Expires leases by the leader's clock. The log says which leases exist and
// their TTLs (engine/store/lease_table.h); this class tracks their remaining
// time, on the leader only. Each expired lease is revoked by one log entry, and
// many revocations can be in flight at a time.
//
// A lease never expires before its TTL has passed on this clock since it was
// granted, renewed or taken over here, whichever was last. After a restart or
// with a new leader all timers restart, with at most the full TTL (or the
// remainder at the last checkpoint) plus a small extension.
//
// The clock counts only the time in which the leader can serve renewals:
//
// - It stops while its timer on the loop is overdue, as when the machine is
//   paused or the loop waits for a disk. For example, a lease has 4 s left when
//   the process is paused for a minute. The timer is due within 0.5 s, and the
//   clock stops 0.25 s later, so the lease has at least 3.25 s left afterwards.
// - It stops while a renewal has waited half a second for its quorum. That
//   protects all leases, because a client's stream has one renewal in flight,
//   and those of its other leases wait behind that one.
//
// With checkpoints, the remaining time of each long lease is logged every five
// minutes, so a lease that is not renewed expires however often the leader
// changes. The next renewal clears the checkpoint, also through the log, before
// its client gets the response.
//
// Thread-safe; replies come from the caller's thread or the loop.
class Lessor {
 public:
  // Proposes the revocation and calls back with its outcome. Called without a
  // lock, on the loop.
  using Revoke = std::function<void(LeaseId, std::function<void(Status)> done)>;
  // Proposes the leases' remaining seconds (0: the full TTL again) and calls
  // back. Called without a lock, on the loop or by the caller of Renew.
  using LeftOf = std::vector<std::pair<LeaseId, int64_t>>;
  using Checkpoint =
      std::function<void(const LeftOf&, std::function<void(Status)> done)>;

  static constexpr Duration kCheckpointInterval = std::chrono::minutes(5);

  // If `checkpoint` is null, no checkpoints are made. No lease lasts less than
  // `least_seconds`.
  Lessor(Loop* loop, Revoke revoke, Checkpoint checkpoint = nullptr,
         int64_t least_seconds = 0);
  ~Lessor();
  Lessor(const Lessor&) = delete;
  Lessor& operator=(const Lessor&) = delete;

  // Promote is called when this member becomes the leader. It starts the clock
  // of all `leases`, adding `extend` for the time in which no client could
  // renew them. After Demote, this member expires no leases.
  void Promote(const std::vector<engine::LeaseRecord>& leases, Duration extend);
  void Demote();
  // Stops revoking, and waits for work running on the loop; do not call it on
  // the loop. Everything that a revocation needs must live until Stop returns.
  void Stop();

  // Returns the TTL that is granted when a client requests `asked_seconds`.
  int64_t LastingSeconds(int64_t asked_seconds) const {
    return std::max(asked_seconds, least_seconds_);
  }
  // The log has granted or revoked a lease. A revoked one may be unknown.
  void Granted(const engine::LeaseRecord& lease);
  void Revoked(LeaseId id);
  // The log has recorded the lease's remaining time; 0 means its full TTL.
  void Checkpointed(LeaseId id, int64_t remaining_seconds);

  bool leading() const;
  // Resets the lease's TTL. `reply` gets it in seconds, or NotFound, or
  // FailedPrecondition "not leader". For an expired lease it waits for the
  // revocation, so that NotFound implies that the keys are deleted.
  void Renew(LeaseId id, std::function<void(StatusOr<int64_t>)> reply);
  // Call BeginWait when a renewal has arrived and starts to wait for a quorum,
  // and EndWait when that wait ends. The lease does not expire during the wait,
  // but is not renewed yet either. The waits must end in the order in which
  // they began.
  void BeginWait(LeaseId id);
  void EndWait();
  // Makes the lease expire after `left` at the latest, unless it is renewed.
  void Shorten(LeaseId id, Duration left);

  // Never negative. nullopt for an unknown or expired lease.
  std::optional<Duration> Remaining(LeaseId id) const;
  // Returns the leases, sorted by expiry.
  std::vector<LeaseId> List() const;

  struct Counts {
    uint64_t renewed = 0;
    uint64_t expired = 0;
  };
  Counts counts() const;

 private:
  struct Lease : TimingWheel::Timer {
    LeaseId id;
    int64_t ttl_seconds = 0;
    Time due{};
    bool ended = false;
    bool checkpointed = false;   // the log may show less than the full TTL
    bool checkpointing = false;  // a checkpoint entry is in flight
    Time checkpoint_at{};        // key in checkpoints_; zero: not scheduled
    std::vector<std::function<void(StatusOr<int64_t>)>> waiting;
  };

  // Converts the loop's time `real` to the lessor's clock, which stops during
  // stalls (see above). All times in this class are on that clock.
  Time ClockAt(Time real) const REQUIRES(mutex_);
  // Adds the time for which the lessor's clock has been stopped to paused_, and
  // returns the clock's time. Call it before anything that lets the clock run
  // again.
  Time SettleClock() REQUIRES(mutex_);
  Time Now() const REQUIRES(mutex_) { return ClockAt(loop_->Now()); }
  void Start(const engine::LeaseRecord& lease, Duration extend)
      REQUIRES(mutex_);
  void SetDue(Lease* lease, Duration left) REQUIRES(mutex_);
  void SetCheckpoint(Lease* lease, Duration after) REQUIRES(mutex_);
  void ClearCheckpoint(Lease* lease) REQUIRES(mutex_);
  std::optional<Time> NextWork() const REQUIRES(mutex_);
  void ScheduleWork() REQUIRES(mutex_);
  void Work();          // on the loop
  void StartRevokes();  // on the loop
  void EndRevoke(LeaseId id, const Status& status);
  LeftOf TakeDueCheckpoints() REQUIRES(mutex_);
  void StartCheckpoint();  // on the loop
  void EndCheckpoint(const LeftOf& leases, const Status& status);
  // `cleared`: the lease's checkpoint has been cleared through the log.
  void Renew(LeaseId id, bool cleared,
             std::function<void(StatusOr<int64_t>)> reply);
  // Clears the lease's checkpoint through the log, and then renews the lease.
  void Clear(LeaseId id, std::function<void(StatusOr<int64_t>)> reply);

  Loop* const loop_;
  const Revoke revoke_;
  const Checkpoint checkpoint_;
  const int64_t least_seconds_;
  Tasks tasks_;
  bool starting_ = false;  // bound to loop_: in StartRevokes

  mutable Mutex mutex_;
  bool leading_ GUARDED_BY(mutex_) = false;
  TimingWheel wheel_ GUARDED_BY(mutex_);
  // Empty unless leading_.
  std::unordered_map<LeaseId, Lease> leases_ GUARDED_BY(mutex_);
  // Expired leases, revoked as soon as fewer revocations are in flight.
  std::deque<LeaseId> ended_ GUARDED_BY(mutex_);
  int revoking_ GUARDED_BY(mutex_) = 0;
  // When each lease's next checkpoint is due. One batch is in flight at a time.
  std::set<std::pair<Time, LeaseId>> checkpoints_ GUARDED_BY(mutex_);
  bool checkpointing_ GUARDED_BY(mutex_) = false;
  Counts counts_ GUARDED_BY(mutex_);
  // The total time for which the lessor's clock has been stopped.
  Duration paused_ GUARDED_BY(mutex_) = {};
  // When each renewal that is waiting for a quorum began to wait.
  std::deque<Time> waits_ GUARDED_BY(mutex_);
  std::optional<Time> work_at_ GUARDED_BY(mutex_);
  Loop::TimerId work_timer_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::node
