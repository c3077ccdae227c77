#include "raft/doubt.h"

#include <algorithm>

namespace strata::raft {

void Doubt::HearCandidate(const Message& request, const JointVoters& voters) {
  // A request for a term that had begun before this start may have been
  // delayed, and its sender may have received the lost entries since.
  if (request.term <= start_term_ || !voters.Contains(request.from)) return;
  LogEnd& end = ends_[request.from];
  end = std::max(end, LogEnd(request.log_term, request.index));
}

bool Doubt::AllowsVote(LogIndex last, Term last_term,
                       const JointVoters& voters) {
  const auto is_covered = [&](MemberId voter) {
    if (voter == self_) return true;
    const auto end = ends_.find(voter);
    return end != ends_.end() && end->second <= LogEnd(last_term, last);
  };
  const bool allows = std::ranges::all_of(voters.All(), is_covered);
  has_withheld_ |= !allows;
  return allows;
}

}  // namespace strata::raft
