#pragma once

#include <string>

#include "base/types.h"
#include "raft/raft.h"

namespace strata::raft {

// A hook that sees, and may drop, the messages between raft and the other
// members. The server uses it to reject members whose data has a different
// history, such as a restored copy. Bound to the node's loop.
class MessageGuard {
 public:
  virtual ~MessageGuard() = default;

  // See RaftOptions::first_entry.
  virtual std::string FirstEntry(Term term, LogIndex index) = 0;
  // Sees each output before any of it is sent, logged or applied.
  virtual void Observe(const Output& output) = 0;
  // Both return false if the shell must not pass the message on.
  virtual bool Send(Message* message) = 0;
  virtual bool Receive(const Message& message) = 0;
  // Called at every tick, and may propose an entry. An error stops the member.
  virtual Status Tick(Raft* raft) = 0;
};

}  // namespace strata::raft
