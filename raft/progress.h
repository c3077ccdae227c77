#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"

// The leader's state for one follower: nextIndex and matchIndex (paper, figure
// 2), and the appends in flight (thesis 10.2.2). Not thread-safe.
namespace strata::raft {

// The last index and size of each append in flight, oldest first. The window is
// full when either limit is reached; until then it accepts an append of any
// size. Memory grows with use, up to max_count.
class Inflights {
 public:
  Inflights(size_t max_count, uint64_t max_bytes)
      : max_count_(max_count), max_bytes_(max_bytes) {}

  bool Full() const { return count_ >= max_count_ || bytes_ >= max_bytes_; }
  // REQUIRES: !Full(), and `last` is above those before
  void Add(LogIndex last, uint64_t bytes);
  // Frees the appends up to `index`, which are acknowledged.
  void FreeTo(LogIndex index);
  // Frees one slot, in case all appends of a full window were lost.
  void FreeFirst();
  void Clear();
  size_t count() const { return count_; }
  uint64_t bytes() const { return bytes_; }

 private:
  struct Sent {
    LogIndex last;
    uint64_t bytes = 0;
  };
  void Grow();

  size_t max_count_;
  uint64_t max_bytes_;
  std::vector<Sent> ring_;
  size_t begin_ = 0;
  size_t count_ = 0;
  uint64_t bytes_ = 0;
};

enum class ProgressState {
  kProbe,      // searching for the matching index, one append at a time
  kReplicate,  // the logs match, and appends are pipelined
  kSnapshot,   // a snapshot is in flight, and appends are paused
};

// The state of one member's log, as its leader sees it.
//
//   probe ── an append is accepted ──► replicate
//     ▲ ◄── one is refused, or lost ───────┘
//     │ ◄── the snapshot arrived or failed ── snapshot ◄── from either
class Progress {
 public:
  // nextIndex starts at `last` + 1.
  Progress(LogIndex last, size_t max_inflight, uint64_t max_inflight_bytes)
      : next_(last + 1), inflights_(max_inflight, max_inflight_bytes) {}

  ProgressState state() const { return state_; }
  LogIndex match() const { return match_; }  // matchIndex
  LogIndex next() const { return next_; }    // nextIndex
  LogIndex pending_snapshot() const { return pending_snapshot_; }
  const Inflights& inflights() const { return inflights_; }

  void BecomeProbe();
  void BecomeReplicate();
  void BecomeSnapshot(LogIndex index);

  // Whether flow control forbids another append.
  bool Paused() const;
  // Records a sent append that ends at `last`. `entries` is false if it was
  // empty.
  void Sent(LogIndex last, uint64_t bytes, bool entries);
  // Records an acknowledgement. Returns whether matchIndex advanced.
  bool Accepted(LogIndex index);
  // Records the rejection of the append whose prevLogIndex was `rejected`; the
  // logs may match up to `hint`. Returns false if the rejection is stale.
  bool Rejected(LogIndex rejected, LogIndex hint);
  // Allows another append, because unacknowledged ones may have been lost.
  void HeartbeatAnswered();
  // Ends the snapshot transfer. The next heartbeat response resumes probing.
  void SnapshotReported(bool ok);

  // Send an append even if there are no new entries.
  bool must_send = true;
  // The commit index in the last append.
  LogIndex sent_commit = {};
  // Whether the follower has responded since the last quorum check.
  bool recent_active = false;
  // The newest read round that the follower has acknowledged.
  uint64_t read_round = 0;

 private:
  void Enter(ProgressState state);

  ProgressState state_ = ProgressState::kProbe;
  LogIndex match_;
  LogIndex next_;
  LogIndex pending_snapshot_;  // kSnapshot only
  bool probe_sent_ = false;    // kProbe only: an append is in flight
  Inflights inflights_;        // kReplicate only
};

// "replicate match=5 next=9 inflight=2", for tests and logs.
std::string ToString(const Progress& progress);

}  // namespace strata::raft
