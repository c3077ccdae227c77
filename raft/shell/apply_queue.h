#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "raft/raft.h"
#include "raft/shell/counters.h"
#include "raft/shell/machine.h"
#include "raft/shell/proposal.h"
#include "raft/shell/waiting_proposals.h"

namespace strata::raft {

// Queues committed entries and other members' snapshots, in log order, until
// the state machine takes them. Applies them, notifies raft, and matches
// entries with the proposals that they come from.
//
// Entries wait while the machine has no capacity, and while a snapshot before
// them is being installed. A snapshot waits until it is recorded in the log.
//
// Used by Shell, on the node's loop only.
class ApplyQueue {
 public:
  // The queue's dependencies, which all outlive the queue.
  struct World {
    Raft* raft = nullptr;
    Machine* machine = nullptr;
    WaitingProposals* proposals = nullptr;
    ShellCounters* counters = nullptr;
  };
  struct Events {
    // A snapshot has been installed: the entries after it may be applied.
    std::function<void()> installed;
    // The member has failed permanently. The queue is not used any more.
    std::function<void(const Status&)> failed;
  };

  // Everything up to `applied` has been applied.
  ApplyQueue(const World& world, LogIndex applied, Events events);

  LogIndex applied() const { return applied_; }
  // The state is being replaced by that of a snapshot.
  bool installing() const { return installing_; }
  // Whether newly committed entries can be applied immediately.
  bool IsOpen() const { return queue_.empty() && world_.machine->HasRoom(); }

  void Add(std::vector<Entry> entries);
  // `sequence` identifies the raft output that carried the snapshot.
  void Add(Snapshot snapshot, OutputSequence sequence);
  // All raft outputs up to `sequence` are durable.
  void Persisted(OutputSequence sequence);

  // Applies `entries`, which are not in the queue. Returns false on failure.
  // REQUIRES: IsOpen(), and `entries` is not empty
  bool Apply(const std::vector<Entry>& entries);
  // Applies the next entries of the queue, or begins to install its next
  // snapshot. False: nothing more can be applied now.
  bool ApplyNext();

 private:
  // One item of the queue: either a snapshot or committed entries.
  struct Decided {
    std::optional<Snapshot> snapshot;
    OutputSequence sequence;
    std::vector<Entry> entries;
  };

  void ApplyBatch();
  Status ApplyConfChange(const Entry& entry);
  void Install(const Snapshot& snapshot);

  const World world_;
  const Events events_;

  std::deque<Decided> queue_;
  // Whether the snapshot at the front of queue_ is being installed.
  bool installing_ = false;
  OutputSequence persisted_;
  LogIndex applied_;
  // Entries that the machine gets together, and the proposals that some of them
  // come from. Empty between calls; their memory is reused.
  std::vector<CommittedEntry> batch_;
  std::vector<std::unique_ptr<Proposal>> batch_proposals_;
};

}  // namespace strata::raft
