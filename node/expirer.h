#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/loop/tasks.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/requests.h"
#include "engine/store/deadlines.h"

namespace etcdserverpb {
class InternalRaftRequest;
class RangeRequest;
class TxnRequest;
}  // namespace etcdserverpb
namespace strata::engine {
class Store;
}

namespace strata::node {

class ClockPoller;   // node/clock_poller.h
class ClusterClock;  // node/cluster/members/cluster_clock.h

// Deletes the keys whose deadlines have passed by the cluster's clock, and
// holds back the reads and writes that would meet them too late.
//
// It proposes an ordinary transaction, one at a time: if these keys still have
// these mod_revisions, delete them. etcd and older releases apply it alike, and
// it is safe whoever proposes it, however stale the proposer is. It adds no
// data, so NOSPACE admits it. It is not nested, because some releases of etcd
// do not authorize nested operations, and would diverge if it is refused.
//
//   waiting for a timer -> Step -> a transaction in flight -> Step ...
//
// The leader proposes when keys are due. Another member does so for a waiting
// read, or if the oldest key stays: the leader may be etcd, or may have lost
// its deadlines. A standby never proposes.
//
// Thread-safe. Steps run on the member's loop, and each takes a few ms at most.
class Expirer {
 public:
  using Done = std::function<void(const Status&)>;
  using Request = std::shared_ptr<etcdserverpb::InternalRaftRequest>;

  // A read may see a key for this long after its deadline. The rest of the
  // promised second is for the read itself.
  static constexpr Duration kGrace = std::chrono::milliseconds(500);

  static constexpr KeyRange kAllKeys = {{"\0", 1}, {"\0", 1}};

  enum class Role { kAlone, kLeader, kFollower, kLeaderless };
  // The pointers must be valid until Stop returns, and the loop for as long as
  // a proposal is in flight.
  struct Deps {
    Loop* loop = nullptr;
    const ClusterClock* wall = nullptr;
    ClockPoller* clocks = nullptr;
    engine::Store* store = nullptr;
    Logger* logger = nullptr;
    bool standby = false;
    std::function<Role()> role;
    // Proposes as root. `done` gets whether the comparisons held.
    std::function<void(const Request&,
                       std::function<void(StatusOr<bool>)> done)>
        propose;
    std::function<void(Timestamp)> on_next_deadline;  // may be null
  };

  explicit Expirer(Deps deps);
  Expirer(const Expirer&) = delete;
  Expirer& operator=(const Expirer&) = delete;

  // Takes up the deadlines that the store was opened with. Call once, when
  // requests can be proposed: on the loop, unless nothing can replace the
  // store.
  void Start();
  // Call on the loop after entries or a snapshot have been applied.
  void Notice();
  // Fails the waiting reads, and waits for a step. Not on the loop.
  void Stop();

  // How many deadlines the store has been given; see RequestHeader.
  uint64_t count() const { return count_.load(std::memory_order_relaxed); }

  // False if no read needs to call Await. Reads no clock without deadlines.
  bool IsBehind() const {
    const engine::DeadlineTime next = next_.load(std::memory_order_relaxed);
    return next != engine::kNoDeadline && MayBeOverdue(next);
  }
  // Whether local and serializable reads must call it too. With other members
  // they may be stale, and must work without the network.
  bool HoldsLocalReads() const { return deps_.role() == Role::kAlone; }
  // A standby cannot delete keys, so its reads of the present leave out those
  // whose deadlines are not later than this. Empty if there is none to hide.
  std::optional<Timestamp> HideUntil() const {
    return deps_.standby ? NowIfDue() : std::nullopt;
  }
  // Calls `done` once no key in `ranges` is later than kGrace, or with the
  // error of its delete; before this returns, or on the loop. It waits for all
  // due keys, because the caller may read others at the same revision. But if
  // those are many or cannot be deleted, a range of a few keys waits only for
  // its own.
  void Await(const std::vector<KeyRange>& ranges, Done done) {
    Wait(ranges, /*prefers_all=*/true, std::move(done));
  }
  // The same for the keys that `request` compares, returns or writes.
  void Await(const etcdserverpb::InternalRaftRequest& request, Done done);
  void Await(const etcdserverpb::TxnRequest& request, Done done);
  void Await(const etcdserverpb::RangeRequest& request, Done done);

 private:
  struct Waiter {
    engine::DeadlineTime cutoff;
    bool prefers_all = false;
    bool needs_all = false;
    std::vector<engine::DueKey> keys = {};  // unless it needs all
    Done done = nullptr;
  };

  engine::DeadlineTime WallTime(Duration ago = Duration::zero()) const;
  engine::DeadlineTime Cutoff() const { return WallTime(kGrace); }
  bool MayBeOverdue(engine::DeadlineTime deadline) const;
  std::optional<Timestamp> NowIfDue() const;
  void Wait(const std::vector<KeyRange>& ranges, bool prefers_all, Done done);
  bool MayRead(const Waiter& waiter) const;
  Status FindLateKeys(const KeyRange& range, Waiter* waiter) const;
  void TakeUpDeadlines();
  // Copies the store's state, and returns whether a step may be due earlier.
  bool Refresh() REQUIRES(mutex_);
  void Schedule(Duration delay) REQUIRES(mutex_);
  void ScheduleNext() REQUIRES(mutex_);

  // These run as tasks on the loop.
  void Step();
  // Releases the waiters that may read, and gives the others `error` unless it
  // is OK. Returns the keys that the rest wait for, if any waiter is left.
  std::optional<std::vector<engine::DueKey>> Release(const Status& error);
  bool MayPropose(const engine::Deadlines::Due& due, bool awaited);
  void AwaitClock();
  void Propose(std::vector<engine::DueKey> keys);
  void Proposed(const StatusOr<bool>& deleted);
  void Failed(const Status& error);

  const Deps deps_;
  // Written under mutex_. next_ is kNoDeadline on a standby.
  std::atomic<engine::DeadlineTime> next_ = engine::kNoDeadline;
  std::atomic<uint64_t> count_ = 0;
  // Written on the loop: more is due than one step finds; the last delete
  // failed.
  std::atomic<bool> backlog_ = false;
  std::atomic<bool> failing_ = false;

  Mutex mutex_;
  bool stopped_ GUARDED_BY(mutex_) = false;
  engine::DeadlineTime store_next_ GUARDED_BY(mutex_) = engine::kNoDeadline;
  bool sweeping_ GUARDED_BY(mutex_) = false;
  uint64_t store_lost_ GUARDED_BY(mutex_) = 0;
  uint64_t unreported_ GUARDED_BY(mutex_) = 0;  // lost deadlines
  std::optional<Time> reported_at_ GUARDED_BY(mutex_);
  std::optional<Time> step_at_ GUARDED_BY(mutex_);
  Loop::TimerId timer_ GUARDED_BY(mutex_) = 0;
  std::vector<Waiter> waiters_ GUARDED_BY(mutex_);

  // Bound to the loop.
  size_t batch_keys_;
  bool in_flight_ = false;
  bool stands_in_ = false;  // for a leader that does not delete
  std::optional<Time> proposed_at_;
  engine::DueKey oldest_;  // of the last step, and since when it has been so
  Time oldest_since_ = {};

  Tasks tasks_;
};

}  // namespace strata::node
