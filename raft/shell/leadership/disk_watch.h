#pragma once

#include <optional>

#include "base/loop.h"

namespace strata::raft {

// Decides when a leader should transfer leadership because its disk is slow. A
// leader that cannot write does not count towards the quorum, so it cannot
// commit once other members are slow too.
//
// Two waits count: the log waiting for its sync, and the state machine waiting
// for its storage to make room. Half an election timeout is too long. After a
// hand-over the next one is not tried before an election timeout has passed.
//
// This class reads no clock: Replica calls it at each tick with the time.
class DiskWatch {
 public:
  explicit DiskWatch(Duration election_timeout) : timeout_(election_timeout) {}

  // Whether the disk has been waited for too long. `log_waits` is the age of
  // the oldest pending log write. Call at every tick, on followers too: the
  // call tracks how long there has been no room.
  bool IsTooSlow(bool has_room, Duration log_waits, Time now);
  // Whether an election timeout has passed since the last transfer of
  // leadership.
  bool MayHandOver(Time now) const {
    return !handed_over_at_ || now - *handed_over_at_ >= timeout_;
  }
  void HandedOver(Time now) { handed_over_at_ = now; }

 private:
  const Duration timeout_;
  std::optional<Time> no_room_since_;
  std::optional<Time> handed_over_at_;
};

}  // namespace strata::raft
