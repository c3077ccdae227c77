#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "base/types.h"
#include "raft/message.h"
#include "raft/raft.h"

namespace strata::raft {

// Keeps leadership away from members that run with --avoid-leadership.
//
// Such a member marks its heartbeat responses with a bit of `reject_hint` that
// has no other use, so a leader knows not to choose it. If it leads
// anyway, it transfers leadership to an unmarked voter that has caught up. It
// never transfers to a marked one, so marked members do not take turns.
//
// A transfer pauses writes. Therefore failed transfers back off exponentially,
// and a member that gave leadership to this one does not get it back for a
// while: it may be about to stop, or have a slow disk.
//
// Bound to the node's loop.
class LeaderPreference {
 public:
  // All three are in election timeouts. kFirstPause is the initial wait after a
  // failed transfer. kFirstHold is the initial wait before leadership is given
  // back to the member that it came from. Both waits double up to kMaxBackoff.
  static constexpr uint64_t kFirstPause = 4;
  static constexpr uint64_t kFirstHold = 10;
  static constexpr uint64_t kMaxBackoff = 320;

  // `raft` outlives this object.
  LeaderPreference(bool avoid, uint32_t election_ticks, const Raft* raft)
      : avoid_(avoid), election_ticks_(election_ticks), raft_(raft) {}

  // Call Receive for each incoming message before raft gets it, and Send for
  // each outgoing message before it is sent.
  void Receive(const Message& message);
  void Send(Message* message) const;

  // To be called at every tick. Returns the voter that this member is to
  // transfer leadership to now, or 0. `healthy` says whether a voter could
  // serve as the leader.
  MemberId Tick(const std::function<bool(MemberId)>& healthy);

  // Whether `peer` has caught up and is not known to avoid leadership.
  bool IsPreferred(const Peer& peer) const;

 private:
  struct Report {
    bool avoids = false;
    uint64_t tick = 0;  // when it arrived
  };

  void NoteGiver(MemberId giver);
  MemberId Choose(const std::function<bool(MemberId)>& healthy) const;

  const bool avoid_;
  const uint64_t election_ticks_;
  const Raft* const raft_;

  uint64_t tick_ = 0;
  LogIndex committed_;                  // at the last tick
  std::map<MemberId, Report> reports_;  // of voters

  MemberId target_;  // of the last transfer, until it is seen to lead
  uint64_t pause_ = kFirstPause;
  // The ticks that this member must still lead before it tries another
  // transfer.
  uint64_t paused_ticks_ = 0;

  MemberId giver_;  // the last member that transferred leadership to this one
  uint64_t hold_ = kFirstHold;
  uint64_t held_until_ = 0;  // the tick from which giver_ may be chosen
};

}  // namespace strata::raft
