#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/types.h"
#include "node/replication/replicator.h"
#include "raft/message.h"

namespace strata::sim {

// Checks that a member keeps, across restarts, the promises of its delivered
// messages: one leader and one vote per term, its term, and the entries that it
// acknowledged, once they are known to be committed.
class Promises {
 public:
  // Records a delivered message. Returns a violation, or "".
  std::string Heard(const raft::Message& message);
  // Checks the member's current status.
  std::string Check(MemberId member,
                    const node::ReplicatorStatus& status) const;

  // The number of terms that had a leader.
  size_t reigns() const { return leaders_.size(); }

 private:
  struct Promised {
    Term term;  // the highest in which it responded
    std::map<Term, LogIndex> acknowledged = {};
    // Acknowledged, and committed in that very term.
    LogIndex committed = {};
  };
  void Committed(Promised* promised, Term term);

  std::map<Term, MemberId> leaders_;
  std::map<std::pair<Term, MemberId>, MemberId> votes_;
  std::map<Term, LogIndex> commits_;  // as reported by the leaders
  std::map<MemberId, Promised> promised_;
};

}  // namespace strata::sim
