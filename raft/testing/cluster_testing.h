#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft/message.h"
#include "raft/options.h"
#include "raft/raft.h"
#include "raft/testing/invariants.h"
#include "raft/testing/raft_testing.h"

namespace strata::raft {

struct ClusterOptions {
  uint64_t voters = 3;
  uint64_t learners = 0;
  uint64_t spares = 0;    // running, but not members yet
  RaftOptions raft = {};  // id and seed are filled in
  uint64_t seed = 1;
  bool auto_disk = true;       // outputs are durable immediately
  bool auto_apply = true;      // committed entries are applied immediately
  bool check = true;           // check the invariants after every step
  bool through_bytes = false;  // messages travel encoded
};

// Members 1, 2, ... in one thread, each with a disk and a state machine in
// memory, and a network that the test controls. The invariants are checked
// after every step; the first violation is kept.
//
// A member's outputs are taken after each step. Messages, writes and committed
// entries are queued for the network, the disk and the state machine.
class Cluster {
 public:
  struct ToPersist {
    OutputSequence sequence;
    bool must_sync = false;
    std::optional<Snapshot> snapshot;
    std::optional<HardState> hard_state;
    std::vector<Entry> entries;
  };
  struct ToApply {
    std::optional<Snapshot> snapshot;  // else the entry
    Entry entry;
  };
  // The state is a digest of all applied entries.
  struct Machine {
    uint64_t digest = 0;
    LogIndex applied;
    ConfState members;
  };
  struct Node {
    MemberId id;
    MemoryStorage disk;
    std::unique_ptr<Raft> raft;  // null: it is down
    std::deque<ToPersist> to_persist;
    std::deque<ToApply> to_apply;
    Machine machine;
    std::map<ReadId, LogIndex> reads;  // commit index when each read began
    uint64_t lives = 0;
  };

  explicit Cluster(const ClusterOptions& options);

  Node& node(MemberId id) { return nodes_[id.value() - 1]; }
  Raft* raft(MemberId id) { return node(id).raft.get(); }
  std::vector<Node>& nodes() { return nodes_; }
  std::vector<Message>& network() { return network_; }
  // Links that drop all messages, as (from, to).
  std::set<std::pair<MemberId, MemberId>>& cuts() { return cuts_; }
  const std::string& violation() const { return violation_; }
  LogIndex committed() const { return invariants_.committed(); }
  // The events since the last call, one per line.
  std::string TakeTrace() { return std::exchange(trace_, ""); }
  void Trace(const std::string& line) { trace_ += line + "\n"; }
  // The leader with the highest term; 0 if there is none.
  MemberId LeaderNow() const;

  // Steps of a running member. The results are recorded for TakeTrace.
  void Tick(MemberId id);
  void Campaign(MemberId id);
  Status Propose(MemberId id, std::string data);
  Status ProposeConfChange(MemberId id, const ConfChangeV2& change);
  void Read(MemberId id, ReadId read);
  void Transfer(MemberId id, MemberId to);
  // Takes all outputs; persists and applies them if the options make that
  // automatic.
  void HandleOutputs(MemberId id);
  // Makes the oldest `count` outputs durable; calls Persisted if `acknowledge`
  // is set.
  void Persist(MemberId id, size_t count, bool acknowledge = true);
  void Apply(MemberId id, size_t count);
  // Snapshots the applied state and compacts all but `keep` applied entries.
  void SaveSnapshot(MemberId id, uint64_t keep);
  // Loses the outputs that are not yet durable.
  void Crash(MemberId id);
  void Restart(MemberId id);
  // Like Restart, after a torn end has cost the last `lost` entries on disk.
  void RestartTorn(MemberId id, uint64_t lost);
  // Sets what the member's disk holds. Call only before its first step.
  void Preset(MemberId id, const std::vector<Term>& terms,
              const HardState& hard_state);

  // Steps of the network; `at` is an index into network().
  void Deliver(size_t at);
  void Drop(size_t at);
  void Duplicate(size_t at) { network_.push_back(Message(network_[at])); }
  // Delivers all messages in order, until the cluster is idle.
  void Settle();

 private:
  void Start(Node* node, bool had_torn_end = false);
  bool TakeOutput(Node* node);
  void Emit(Node* node, Message message);
  static Snapshot StateNow(const Node& node);
  void AnswerReads(Node* node, const Output& output);
  bool ApplyOne(Node* node);
  void ApplyEntry(Node* node, const Entry& entry);
  void ReportIfSnapshot(const Message& message, bool ok);
  void Check();
  void Violated(const std::string& what);

  const ClusterOptions options_;
  std::vector<Node> nodes_;
  std::vector<Message> network_;
  std::set<std::pair<MemberId, MemberId>> cuts_;
  ConfState first_members_;
  Invariants invariants_;
  Output output_;
  std::string trace_;
  std::string violation_;
};

}  // namespace strata::raft
