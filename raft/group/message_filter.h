#pragma once

#include <map>
#include <string>

#include "base/loop.h"
#include "raft/group/gate.h"
#include "raft/shell/message_guard.h"
#include "raft/shell/transport.h"

namespace strata::raft {

// Filters the Raft messages that a group's member sends and receives. It drops
// messages from peers that the Gate refuses, and briefly delays the leader's
// commit notices.
//
// A commit notice is an append without entries, which only tells a follower the
// new commit index. It wakes two threads on the follower, just when the next
// command needs the CPU. The append for that command carries the commit index
// too, so the delayed notice can usually be dropped. A follower that has
// forwarded requests of its own gets its notices immediately.
//
// Bound to the node's loop, which ends before this is destroyed.
class MessageFilter final : public MessageGuard {
 public:
  MessageFilter(Loop* loop, Transport* transport, const Gate* gate)
      : loop_(loop), transport_(transport), gate_(gate) {}

  std::string FirstEntry(Term, LogIndex) override { return ""; }
  void Observe(const Output&) override {}
  bool Send(Message* message) override;
  bool Receive(const Message& message) override;
  Status Tick(Raft*) override;

 private:
  void SendHeld();

  Loop* const loop_;
  Transport* const transport_;
  const Gate* const gate_;
  std::map<MemberId, Message> held_;  // the delayed notice for each follower
  bool has_timer_ = false;
  // The followers that have forwarded a request, and the ticks since then.
  std::map<MemberId, int> requesters_;
};

}  // namespace strata::raft
