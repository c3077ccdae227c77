#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>

#include "base/loop.h"
#include "base/types.h"
#include "raft/configuration.h"

namespace strata::raft {

// Shortens the wait for a leader after a member's start, as etcd does: once a
// quorum can be reached and no leader is known, most of the election timeout
// counts as over. That happens at most once in a member's life, in its first
// five seconds.
//
// This class reads no clock: Replica calls it at each tick with the time.
class FirstElection {
 public:
  // How long after the start to wait for other members, as in etcd.
  static constexpr Duration kPatience = std::chrono::seconds(5);
  // This many ticks of the election timeout are not skipped, so that the member
  // can still hear from an existing leader. etcd does the same.
  static constexpr uint32_t kTicksLeft = 2;

  explicit FirstElection(uint32_t election_ticks)
      : election_ticks_(election_ticks) {}

  // The member has started. Without this call nothing is ever skipped.
  void Start(Time now) { until_ = now + kPatience; }
  // Whether ticks may still be skipped.
  bool pending() const { return until_.has_value(); }
  // Returns how many ticks to give raft now, usually 0. `leader` is the
  // leader known to raft. `reaches` tells whether a voter is reachable, and is
  // true for this member. REQUIRES: pending()
  uint32_t TicksToSkip(MemberId leader, const MemberSet& voters,
                       const std::function<bool(MemberId)>& reaches, Time now);

 private:
  const uint32_t election_ticks_;
  std::optional<Time> until_;
};

}  // namespace strata::raft
