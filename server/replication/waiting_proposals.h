#ifndef STRATA_SERVER_REPLICATION_WAITING_PROPOSALS_H_
#define STRATA_SERVER_REPLICATION_WAITING_PROPOSALS_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "raft/types.h"
#include "server/replication/replicator.h"
#include "server/stats/node_stats.h"

namespace strata::server {

// The proposals that a raft member has accepted and not yet replied to. Each is
// known by the id of its request. The log's entry carries that id too, so the
// proposal is found whichever member logged the entry.
//
// A proposal gets exactly one reply: by Reply, when its entry is applied; by
// GiveUp or Expire, when its outcome is unknown; or by the caller of TakeOwn. A
// reply may propose again: such a proposal comes through the inbox, so it is
// never added before the reply has returned.
//
// Used by RaftReplicator, on the node's loop only.
class WaitingProposals {
 public:
  // `in_flight` counts the proposals that the member has accepted, including
  // those that have not reached this object; each reply decrements it. All
  // three outlive this object.
  WaitingProposals(const Loop* loop, std::atomic<uint64_t>* in_flight,
                   NodeCounters* counters)
      : loop_(loop), in_flight_(in_flight), counters_(counters) {}

  // Keeps the proposal until its reply, and returns its id. Expire fails it
  // once `deadline` has passed. REQUIRES: deadlines never go back, and no other
  // proposal that waits has the same id.
  uint64_t Add(std::unique_ptr<Proposal> proposal, Time deadline);
  // Replies to a proposal that was not added.
  void Refuse(std::unique_ptr<Proposal> proposal, const Status& why);
  // Null if the proposal has been answered.
  const Proposal* Find(uint64_t id) const;

  // Notes that no leader takes the proposal at present.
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
  // The proposal that `entry` comes from, if this member logged it: the entry
  // then need not be decoded. The caller replies to the proposal and calls
  // Answered. Null for other entries and for membership changes. If another
  // leader's entry has taken the proposal's place, the proposal is given up.
  // REQUIRES: the entries come in log order.
  std::unique_ptr<Proposal> TakeOwn(const raft::Entry& entry);
  // The caller has replied to `count` proposals from TakeOwn.
  void Answered(uint64_t count) { *in_flight_ -= count; }

  // The following do nothing for an id that does not wait here.

  // Replies with the state machine's result for the applied entry.
  void Reply(uint64_t id, StatusOr<ApplyResult> result, Time now);
  // Fails a proposal whose outcome is unknown, or which will not be logged.
  void GiveUp(uint64_t id, const Status& why);
  void GiveUpAll(const Status& why);
  // Gives up every proposal whose deadline has passed.
  void Expire(const Status& why);

 private:
  // An entry that this member has logged for one of its own proposals.
  struct Own {
    LogIndex index;
    Term term;
    uint64_t id = 0;
  };

  // `result` is large, and so handed on without a move at each step.
  void Answer(uint64_t id, bool decided, StatusOr<ApplyResult>&& result,
              Time now);
  void AnswerTo(const Proposal& proposal, bool decided,
                StatusOr<ApplyResult>&& result, Time now);

  const Loop* const loop_;
  std::atomic<uint64_t>* const in_flight_;
  NodeCounters* const counters_;

  std::unordered_map<uint64_t, std::unique_ptr<Proposal>> waiting_;
  // In order of time. A deadline stays after its proposal has been answered.
  std::deque<std::pair<Time, uint64_t>> deadlines_;
  std::deque<uint64_t> parked_;
  std::deque<Own> own_;  // in log order
};

}  // namespace strata::server

#endif  // STRATA_SERVER_REPLICATION_WAITING_PROPOSALS_H_
