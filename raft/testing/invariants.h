#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "raft/log_storage.h"
#include "raft/raft.h"
#include "raft/types.h"

// The invariants that hold after every step, despite lost messages and crashes:
// the paper's five safety properties (figure 3), and the properties of this
// implementation that they rely on. For tests that can inspect all members.
namespace strata::raft {

struct MemberView {
  MemberId id = {};
  const Raft* raft = nullptr;           // null: it is down
  const LogStorage* storage = nullptr;  // the state that survives a crash
};

// Remembers what it has seen, so that each check examines only what is new.
// Checks return "" or a description of the violation.
class Invariants {
 public:
  // Call after every step.
  std::string Check(std::span<const MemberView> members);

  // Records a sent message, and checks that no member votes twice in a term.
  std::string SeeMessage(const Message& message);
  // Records a ReadIndex request as its reader sends it, and checks that its
  // context is new.
  std::string SeeReadRequest(const Message& request);
  // Records a state machine's digest after the entry at `index`, which it
  // applied or received in a snapshot.
  std::string SeeState(LogIndex index, uint64_t digest);
  // Records the configuration after the change at `index` was applied.
  std::string SeeConfiguration(LogIndex index, const ConfState& members);
  // Sets the initial configuration.
  void StartWith(const ConfState& members);

  // The highest index that any member has committed. A later read must see it.
  LogIndex committed() const;
  // Checks a read served at `index`; `asked` is committed() when it began.
  static std::string SeeRead(LogIndex asked, LogIndex index);

 private:
  // A member's log as of the last check.
  struct Mirror {
    const Raft* life = nullptr;
    LogIndex first;  // the index of terms[0]
    std::vector<Term> terms;
    Term term;
    MemberId vote;
    LogIndex committed;
    RoleName role = RoleName::kFollower;

    LogIndex last() const { return first + terms.size() - 1; }
  };
  struct Known {
    Term before;  // the term of the preceding entry
    uint64_t digest = 0;
  };
  struct Committed {
    Term term;
    Term seen_in;  // the term of the member that committed it
  };

  std::string CheckMember(const MemberView& member);
  std::string CheckTerm(const MemberView& member, const Mirror& mirror);
  std::string CheckLog(const MemberView& member, Mirror* mirror);
  std::string CheckEntry(const Raft& raft, const Entry& entry, Term before);
  std::string CheckOneChange(const Raft& raft, LogIndex change);
  std::string CheckCampaign(const Raft& raft, RoleName before);
  std::string CheckElection(const MemberView& member);
  std::string CheckCompleteness(const Raft& leader, LogIndex from);
  std::string CheckCommit(const MemberView& member, const Mirror& mirror,
                          std::span<const MemberView> members);
  std::string CheckQuorumHas(const Raft& leader, LogIndex index, Term term,
                             std::span<const MemberView> members);
  std::string CheckOrder(const Raft& raft);
  std::string CheckDurable(const MemberView& member);
  std::string CheckLeader(const Raft& raft,
                          std::span<const MemberView> members);
  std::string CheckConfiguration(const Raft& raft);

  std::map<MemberId, Mirror> mirrors_;
  std::map<Term, MemberId> leaders_;
  std::map<std::pair<LogIndex, Term>, Known> entries_;
  std::map<LogIndex, Committed> committed_;
  std::map<LogIndex, uint64_t> applied_;
  std::map<LogIndex, ConfState> configurations_;
  std::map<std::pair<MemberId, Term>, MemberId> votes_;
  std::set<std::string> read_contexts_;
};

}  // namespace strata::raft
