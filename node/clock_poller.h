#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/loop/tasks.h"
#include "base/mutex.h"
#include "base/status.h"
#include "node/cluster/members/clock_steps.h"
#include "node/cluster/members/member_context.h"
#include "node/proposals.h"

namespace strata::node {

// Feeds a member's ClusterClock, in rounds: with the clocks of the other raft
// members, or with that of a plug-in's log, which decides alone. It also warns
// of skew. Thread-safe.
//
// The clock is unchecked after a start, a membership change and a jump of the
// local wall clock, which may also be a suspended machine whose monotonic clock
// has stalled. A round checks it if all members respond, or if the cluster has
// a leader. Nothing may be deleted by time, and no deadline set, before that.
class ClockPoller {
 public:
  using Done = std::function<void(const Status&)>;

  // Both outlive this object.
  ClockPoller(MemberContext* member, Proposals* proposals)
      : member_(member), proposals_(proposals), loop_(member->world.loop) {}

  // Call when the member has begun to share its log. May be repeated.
  void Start();
  // Fails the waiting calls, and all later ones.
  void Stop();

  bool IsChecked() const;
  // Whether a jump has made it unchecked. Takes no lock.
  bool HasJumped() const;
  std::optional<int64_t> CheckedWallNow() const {
    return IsChecked() ? std::optional(member_->wall.WallNow()) : std::nullopt;
  }
  // The same without the steps ahead that would make history older than `age`.
  std::optional<int64_t> AgingNow(Duration age) const;
  // Lets AgingNow see any step from now on, if the clock is checked.
  void WatchForSteps();
  // Calls `done`, immediately or on the loop, once the clock is checked, or
  // with the error of a round that could not check it.
  void AwaitChecked(Done done);
  // How far the local clock is ahead of the majority's, or without one, of the
  // most distant clock. Negative: behind.
  Duration skew() const { return skew_; }

 private:
  struct Peer {
    bool asking = false;
    Status outcome = {};  // in the current round
    std::optional<ClusterClock::Reading> reading = std::nullopt;
    Time read_at = {};
  };
  struct Basis {
    std::vector<MemberId> others;  // one without an id for a plug-in's log
    Duration local_offset;
  };

  bool UsesLogClock() const {
    return !proposals_->capabilities().changes_members;
  }
  std::vector<MemberId> Others() const;

  // These run on the loop.
  void Tick();
  void BeginRound();
  void Ask(MemberId id);
  // `nanos` is 0 if the member reports no clock.
  void Heard(MemberId id, Time asked, Time heard,
             const StatusOr<int64_t>& nanos);
  void EndRound();
  // Returns false if the clocks differ, and no majority of them decides.
  bool Tally();
  bool HasHeardAnyone() const;
  void ReportSkew(Duration skew, bool decided);

  MemberContext* const member_;
  Proposals* const proposals_;
  Loop* const loop_;
  std::atomic<Duration> skew_ = Duration::zero();
  mutable ClockSteps steps_;  // of the checked clock

  // Bound to the loop.
  bool started_ = false;
  std::map<MemberId, Peer> peers_;
  std::optional<Basis> round_;  // while one is in progress
  Time round_began_ = {};
  bool had_leader_ = false;  // when it began
  std::optional<Time> tied_since_;
  std::optional<Time> warned_at_;

  mutable Mutex mutex_;
  // The basis of the last check. Both are set under mutex_.
  std::optional<std::vector<MemberId>> checked_with_ GUARDED_BY(mutex_);
  std::atomic<Duration> checked_offset_ = Duration::max();
  std::vector<Done> waiting_ GUARDED_BY(mutex_);

  Tasks tasks_{loop_};
};

}  // namespace strata::node
