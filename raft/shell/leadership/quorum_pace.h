#pragma once

#include <chrono>
#include <optional>

#include "base/loop.h"
#include "base/types.h"

namespace strata::raft {

// Tracks how long a quorum lags behind the leader's own disk. If the quorum was
// quick last time, it is worth waiting for: the proposals that arrive during
// the wait share one append and one sync.
//
// Bound to the node's loop, whose clock it reads only when it must.
class QuorumPace {
 public:
  // A quorum that lags less than this is worth waiting for.
  static constexpr Duration kQuick = std::chrono::milliseconds(2);

  // `loop` outlives this object.
  explicit QuorumPace(const Loop* loop) : loop_(loop) {}

  // The leader's own disk has the log up to `last`.
  void Persisted(LogIndex last);
  // A quorum has the log up to `committed`.
  void Committed(LogIndex committed);
  // Whether the quorum was quick last time and has yet to confirm entries that
  // the leader persisted less than `patience` ago.
  bool ExpectedSoon(Duration patience) const;

 private:
  const Loop* const loop_;
  // When the leader persisted last_. Empty once a quorum has it too.
  std::optional<Time> persisted_at_;
  LogIndex last_;
  bool quick_ = false;
};

}  // namespace strata::raft
