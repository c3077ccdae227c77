#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "engine/store/store.h"
#include "node/cluster/members/divergence_check.h"
#include "node/cluster/members/member_context.h"
#include "node/cluster/members/peer_gate.h"
#include "raft/shell/message_guard.h"

namespace strata::node {

// Connects raft to the member's HistoryTracker, PeerGate, QuorumWitness and
// DivergenceCheck.
//
// Histories can fork while a connection is open, so greetings also travel with
// the messages of an election, and with a leader's until the follower has its
// first entry. A follower adds one to a heartbeat response every second.
class HistoryGuard final : public raft::MessageGuard {
 public:
  // The pointers outlive this object.
  HistoryGuard(MemberContext* member, const engine::Store* store,
               DivergenceCheck::Raise raise)
      : member_(member),
        witness_(member),
        gate_(member, store, &witness_),
        divergence_(member, store, &gate_, std::move(raise)) {}
  ~HistoryGuard() override;

  // Call once, while the member opens and after its history is loaded.
  void Start(const DataDir& dir);
  // Blocks for the disk. Any thread, after raft has stopped.
  void Stop() { witness_.Stop(); }
  PeerReport Report() const { return gate_.Report(); }  // any thread

  // MessageGuard.
  std::string FirstEntry(Term term, LogIndex index) override;
  void Observe(const raft::Output& output) override;
  bool Send(raft::Message* message) override;
  bool Receive(const raft::Message& message) override;
  Status Tick(raft::Raft* raft) override;

 private:
  bool IsPeerAbsent() const;
  bool NeedsGreeting(const raft::Message& message);
  bool TakeGreeting(const raft::Message& message);

  MemberContext* const member_;
  QuorumWitness witness_;
  PeerGate gate_;
  DivergenceCheck divergence_;

  // Of the last term in which this member led.
  Term term_;
  LogIndex last_mark_;
  std::set<MemberId> following_;
  bool mark_wanted_ = false;

  Time next_report_ = {};
  Term ignored_term_;  // has been logged
  uint64_t logged_id_ = 0;
};

}  // namespace strata::node
