#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "base/types.h"
#include "raft/message.h"
#include "raft/quorum.h"

namespace strata::raft {

// Restricts the votes of a member that has cut a torn end off its log.
//
// The member cannot know whether it had acknowledged those bytes. If it had,
// its vote could elect a leader that lacks a committed entry (paper 5.4.1).
// Some other voter has that entry too, so the member votes only for a log that
// is at least as up to date as those of all other voters. It learns where their
// logs end from their vote and pre-vote requests.
//
// Owned by a Raft, which destroys it when the doubt ends.
class Doubt {
 public:
  // The doubt expires after this many election timeouts without a leader,
  // because a voter that is gone must not keep a majority down forever.
  static constexpr uint32_t kElectionTimeouts = 30;

  // `term` is the member's term at its start.
  Doubt(MemberId self, Term term, uint32_t election_ticks)
      : self_(self),
        start_term_(term),
        max_ticks_(uint64_t{kElectionTimeouts} * election_ticks) {}

  // Records the end of the sender's log.
  // REQUIRES: `request` is a vote or pre-vote request
  void HearCandidate(const Message& request, const JointVoters& voters);
  void HearLeader() { leaderless_ticks_ = 0; }
  void Tick() { ++leaderless_ticks_; }
  bool expired() const { return leaderless_ticks_ >= max_ticks_; }

  // Whether the member may vote for a log with this last entry. If not, the
  // vote counts as withheld.
  bool AllowsVote(LogIndex last, Term last_term, const JointVoters& voters);
  // Returns true once, after the first vote was withheld.
  bool TakeNotice() { return has_withheld_ && !std::exchange(noticed_, true); }

 private:
  // A greater value is more up to date.
  using LogEnd = std::pair<Term, LogIndex>;

  const MemberId self_;
  const Term start_term_;
  const uint64_t max_ticks_;

  std::map<MemberId, LogEnd> ends_;  // the greatest that each voter has sent
  uint64_t leaderless_ticks_ = 0;
  bool has_withheld_ = false;
  bool noticed_ = false;
};

}  // namespace strata::raft
