#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/loop.h"
#include "base/types.h"

namespace strata::raft {

// Decides when a leader offers its snapshot again to a member that could not
// take the last one, for example because its disk is full. The pause is 100 ms
// at first, and doubles up to 5 s, because each offer flushes the state and
// sends all of it. Only members with a failed offer are tracked. The caller
// passes in the time.
class SnapshotOffers {
 public:
  static constexpr Duration kFirstPause = std::chrono::milliseconds(100);
  static constexpr Duration kLongestPause = std::chrono::seconds(5);

  // The offer to `member` failed. TakeDue returns it after the pause.
  void Failed(MemberId member, Time now);
  // A new offer has begun, so the last failure is no longer reported.
  void Begun(MemberId member);
  // Resets the backoff of the members for which `takes` is true.
  void Forget(const std::function<bool(MemberId)>& takes);
  void Clear() { pauses_.clear(); }
  bool empty() const { return pauses_.empty(); }

  // Returns the members whose pause is over, once per failure.
  std::vector<MemberId> TakeDue(Time now);

 private:
  struct Pause {
    Duration length = Duration::zero();
    std::optional<Time> until = std::nullopt;
  };
  std::map<MemberId, Pause> pauses_;
};

}  // namespace strata::raft
