#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "raft/group/applier.h"
#include "raft/group/roster.h"
#include "raft/shell/incoming_snapshot.h"
#include "raft/shell/replica.h"
#include "raft/types.h"

namespace strata::raft {

// The data of a group's Snapshot is the number of commands that it includes, in
// eight bytes, and then the Roster.
inline uint64_t CommandsIn(const Snapshot& snapshot) {
  return snapshot.data.size() < 8 ? 0 : LoadLittle64(snapshot.data.data());
}
inline StatusOr<Roster> RosterIn(const Snapshot& snapshot) {
  return Roster::Decode(
      snapshot.data.substr(std::min<size_t>(snapshot.data.size(), 8)));
}

// Takes, sends and restores the snapshots of a program's state machine. One is
// taken in four steps, each on its own loop:
//
//   node    Take notes the last entry that the applier has been given
//   apply   once it is applied, StateMachine::Snapshot captures the state
//   saver   the Saver writes the file, while the applies go on
//   log     a record names the snapshot, and older files and entries may go
//
// Bound to the node's loop, unless a method says otherwise.
class GroupSnapshots {
 public:
  // All outlive this object.
  struct World {
    Env* env = nullptr;
    Logger* logger = nullptr;
    Loop* loop = nullptr;  // the node's
    Loop* saver = nullptr;
    Applier* applier = nullptr;
    ShellCounters* counters = nullptr;
    std::string directory = {};
  };

  // `newest` is on the disk; its index is 0 if there is none.
  GroupSnapshots(World world, const Snapshot& newest);
  void Attach(Replica* replica) { replica_ = replica; }

  // Returns options with which each received snapshot file is verified before
  // Raft is told of it.
  static IncomingOptions Incoming();

  bool is_taking() const { return is_taking_; }
  // Starts to take a snapshot. `state` has the index, the number of commands
  // and the roster as of the last entry that was passed to the applier.
  // REQUIRES: !is_taking()
  void Take(const Snapshot& state);
  // Returns whether there is a snapshot that the member `to` can use.
  bool NewestServes(MemberId to) const;
  // Machine::MakeSnapshot. Sends the newest snapshot if the receiver can use
  // it, and otherwise takes one of `state`.
  void Offer(Message message, const Snapshot& state,
             std::function<void(StatusOr<OutgoingSnapshot>)> done);
  // Machine::InstallSnapshot.
  void Install(const Snapshot& snapshot,
               std::function<void(const Status&)> done);

  // Loads the snapshot's file into the program's state machine. Call it on the
  // applier's loop.
  Status Restore(const Snapshot& snapshot);
  // The number of commands in the newest snapshot that a restart would use. Any
  // thread.
  uint64_t durable_commands() const { return durable_commands_; }
  // Aborts a save that is in progress, and skips the remaining steps of that
  // snapshot. Any thread.
  void Cancel() { is_cancelled_ = true; }

 private:
  class Job;

  void Captured(const std::shared_ptr<Job>& job);
  Status Write(const Job& job, const StateMachine::Saver& saver);
  void Saved(const std::shared_ptr<Job>& job, const Status& status);
  void Recorded(const Snapshot& snapshot);
  void RemoveOlderFiles(LogIndex index) const;
  OutgoingSnapshot Outgoing(Message message, const std::shared_ptr<Job>& job);

  const World world_;
  Replica* replica_ = nullptr;
  std::shared_ptr<Job> newest_;  // null if there is none
  bool is_taking_ = false;
  // The calls of Offer that wait until the state machine's state is captured.
  std::vector<std::function<void()>> offers_;
  LogIndex durable_index_;
  std::atomic<uint64_t> durable_commands_;
  std::atomic<uint64_t> last_file_bytes_ = 0;
  std::atomic<bool> is_cancelled_ = false;
};

}  // namespace strata::raft
