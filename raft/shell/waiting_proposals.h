#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "raft/shell/counters.h"
#include "raft/shell/proposal.h"
#include "raft/types.h"

namespace strata::raft {

// The proposals that a raft member has accepted and not yet replied to. Each is
// known by its id. The log's entry carries that id too, so the
// proposal is found whichever member logged the entry.
//
// A proposal gets exactly one reply: by the caller of Take or TakeOwn, when its
// entry is applied; or by GiveUp or Expire, when its outcome is unknown. A
// reply may propose again: such a proposal comes through the inbox, so it is
// never added before the reply has returned.
//
// Used by Replica, on the node's loop only.
class WaitingProposals {
 public:
  // `in_flight` counts the proposals that the member has accepted, including
  // those that have not reached this object; each reply decrements it. All
  // three outlive this object.
  WaitingProposals(const Loop* loop, std::atomic<uint64_t>* in_flight,
                   ShellCounters* counters)
      : loop_(loop), in_flight_(in_flight), counters_(counters) {}

  // Keeps the proposal until its reply, and returns its id. Expire fails it
  // once `deadline` has passed. REQUIRES: deadlines never go back, and no other
  // proposal that waits has the same id.
  uint64_t Add(std::unique_ptr<Proposal> proposal, Time deadline);
  // Replies to a proposal that was not added.
  void Refuse(std::unique_ptr<Proposal> proposal, const Status& why);
  // Null if the proposal has been answered.
  Proposal* Find(uint64_t id) const;

  // Sets Proposal::submitted_in of a waiting proposal, and updates
  // submitted_bytes().
  void SetSubmitted(Proposal* proposal, Term term);
  // The size of the proposals that raft has, and that have had no reply.
  uint64_t submitted_bytes() const { return submitted_bytes_; }

  // Sets the proposal aside ("parks" it) to be submitted later, because raft
  // cannot take it at present.
  void Park(uint64_t id) { parked_.push_back(id); }
  bool has_parked() const { return !parked_.empty(); }
  // The parked ids, in the order in which they were parked. Some of them may
  // already have had their reply.
  std::deque<uint64_t> TakeParked() { return std::exchange(parked_, {}); }
  // The ids that are not parked, in ascending order.
  std::vector<uint64_t> Submitted() const;

  // Notes that this member, leading in `term`, has logged the proposal at
  // `index`.
  void Logged(uint64_t id, LogIndex index, Term term);
  // Returns the proposal that `entry` comes from, if this member logged it as
  // the leader, so that the entry need not be decoded. The caller replies to
  // the proposal and calls Answered. Returns null for other entries and for
  // membership changes.
  //
  // If another leader's entry has taken a proposal's place, the proposal is
  // given up. But proposals with `is_bound_to_term` are parked for another
  // submission, when the first entry of a later term comes.
  // REQUIRES: the entries come in log order.
  std::unique_ptr<Proposal> TakeOwn(const Entry& entry);
  // The caller has replied to `count` proposals from TakeOwn.
  void Answered(uint64_t count) { *in_flight_ -= count; }

  // The following do nothing for an id that does not wait here.

  // Hands over a proposal whose entry is applied, for the caller to reply to.
  std::unique_ptr<Proposal> Take(uint64_t id);
  // Fails a proposal whose outcome is unknown, or which will not be logged.
  void GiveUp(uint64_t id, const Status& why);
  void GiveUpAll(const Status& why);
  // Fails the submitted proposals that have `is_bound_to_term`. Call it when a
  // snapshot is installed: the snapshot may contain their entries, so a second
  // submission could apply them twice.
  void GiveUpBound(const Status& why);
  // Gives up every proposal whose deadline is not after `now`.
  void Expire(const Status& why, Time now);

 private:
  // An entry that this member has logged for one of its own proposals.
  struct Own {
    LogIndex index;
    Term term;
    uint64_t id = 0;
  };

  std::unique_ptr<Proposal> Remove(uint64_t id);
  // Returns the sorted ids of the proposals with `is_bound_to_term` that were
  // submitted in a term before `end`.
  std::vector<uint64_t> BoundBefore(Term end) const;

  const Loop* const loop_;
  std::atomic<uint64_t>* const in_flight_;
  ShellCounters* const counters_;

  std::unordered_map<uint64_t, std::unique_ptr<Proposal>> waiting_;
  // In order of time. A deadline stays after its proposal has been answered.
  std::deque<std::pair<Time, uint64_t>> deadlines_;
  std::deque<uint64_t> parked_;
  std::deque<Own> own_;  // in log order
  uint64_t submitted_bytes_ = 0;
  Term last_term_;  // of the entries that TakeOwn has seen
};

}  // namespace strata::raft
