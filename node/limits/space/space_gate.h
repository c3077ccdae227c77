#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "node/limits/space/space_claim.h"

namespace strata::node {

// Admits requests that add data, before they are proposed, while this member's
// disk and those of a quorum have headroom. When the measured headroom is used
// up, a request waits for the next measurement; it is refused if a disk turns
// out to be full. A request also waits, for at most half a second, while the
// store asks for that (Store::write_delay). Makes no system call.
//
// Thread-safe. Shared, because tasks on the loop may outlive its owner.
class SpaceGate : public std::enable_shared_from_this<SpaceGate> {
 public:
  // Why a member of a cluster cannot apply new entries.
  enum class Stall {
    kBehind = 1,      // it has declined entries or a snapshot
    kLogBlocked = 2,  // a log write waits for space
  };
  struct Local {
    // Claims succeed until their total, released or not, reaches this.
    int64_t limit = 0;
    bool full = false;
  };
  using Done = std::function<void(StatusOr<SpaceClaim>)>;

  // `loop` is the node's, and `member` its name. `measure` requests a new
  // measurement without blocking; it is not called after Stop(). `delay`
  // returns the store's write_delay().
  SpaceGate(Loop* loop, std::string member, std::function<void()> measure,
            std::function<Duration()> delay);

  // --- requests ---

  // Claims `cost` bytes (SpaceCost) if that is possible immediately. A request
  // may exceed the last of the headroom, so its size never decides.
  std::optional<SpaceClaim> TryClaim(int64_t cost);
  // To be called if TryClaim fails. Calls `done` once, within a few seconds: on
  // the loop or, with an error, before it returns.
  void Wait(int64_t cost, Done done);
  // Accounts for entries that another member has admitted.
  void Charge(int64_t cost);

  // The error for requests that add data, or OK.
  Status Check() const;
  // The error for all requests, which could not be served here, or OK.
  Status CheckStall() const;
  bool stalled(Stall stall) const {
    return (stalls_.load() & static_cast<int>(stall)) != 0;
  }

  // --- measurements ---

  void SetLocal(const Local& local);
  // How much this member may admit until the next call; nullopt: no limit.
  void SetCluster(std::optional<int64_t> budget, bool full);
  void SetStall(Stall stall, bool stalled);

  bool locally_full() const { return full_; }
  // The headroom that a quorum of the members has.
  void SetQuorumHeadroom(std::optional<int64_t> bytes) {
    quorum_headroom_ = bytes.value_or(kNoLimit);
  }
  int64_t quorum_headroom() const { return quorum_headroom_; }
  // Does not count the requests in flight.
  int64_t local_headroom() const { return limit_ - released_; }
  int64_t released() const { return released_; }
  int64_t in_flight() const { return claimed_ - released_; }
  int64_t largest_claim() const { return largest_claim_; }

  // Runs `task` on the loop, unless the gate is stopped before.
  void Post(std::function<void()> task, Duration delay = Duration::zero());
  // Refuses all waiting requests. No task or callback runs after it returns.
  void Stop();

 private:
  static constexpr int64_t kNoLimit = int64_t{1} << 62;

  struct Waiter {
    int64_t cost = 0;
    Time since = {};
    Done done = nullptr;
  };

  std::optional<SpaceClaim> Claim(int64_t cost);
  Status NoSpaceHere() const;
  // Resumes the first waiter. Returns false if there is none, or it must keep
  // waiting.
  bool ResumeFirst();
  void Poll();
  void PostPoll(Duration longest) REQUIRES(mutex_);

  Loop* const loop_;
  const std::string member_;
  const std::function<void()> measure_;
  const std::function<Duration()> delay_;

  // Totals in bytes since the start.
  std::atomic<int64_t> claimed_{0};
  std::atomic<int64_t> released_{0};
  std::atomic<int64_t> limit_{kNoLimit};
  std::atomic<int64_t> cluster_limit_{kNoLimit};
  std::atomic<int64_t> quorum_headroom_{kNoLimit};
  std::atomic<int64_t> largest_claim_{0};
  std::atomic<bool> full_{false};
  std::atomic<bool> cluster_full_{false};
  std::atomic<int> stalls_{0};
  // Whether Poll is posted or running. Written with mutex_ held.
  std::atomic<bool> polling_{false};
  std::atomic<bool> stopped_{false};

  Mutex task_mutex_ ACQUIRED_BEFORE(mutex_);  // held while a task runs
  Mutex mutex_;
  std::deque<Waiter> waiters_ GUARDED_BY(mutex_);
  int64_t waiting_cost_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::node
