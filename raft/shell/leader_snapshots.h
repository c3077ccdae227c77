#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "base/types.h"
#include "raft/raft.h"
#include "raft/shell/inbox.h"
#include "raft/shell/leadership/log_holds.h"
#include "raft/shell/leadership/snapshot_offers.h"
#include "raft/shell/machine.h"
#include "raft/shell/replica_options.h"

namespace strata::raft {

// The snapshots that a leader sends to members for whom its log does not go
// back far enough. Has each one created and sent, reports the outcome to raft,
// and determines how much of the log the receivers need. Raft offers the next
// snapshot as soon as one has failed, so a failure is reported only after a
// pause.
//
// A snapshot's outcome matters only in the term in which it was begun.
//
// Used by Shell, on the node's loop only.
class LeaderSnapshots {
 public:
  // All pointers, and what `world` points to, outlive this object. The log
  // that does not fit in `max_log_bytes` is kept in `spill_directory`.
  LeaderSnapshots(const ReplicaDeps& world, uint64_t max_log_bytes, Raft* raft,
                  Machine* machine, Inbox* inbox,
                  std::string spill_directory = "")
      : world_(world),
        max_log_bytes_(max_log_bytes),
        spill_directory_(std::move(spill_directory)),
        raft_(raft),
        machine_(machine),
        inbox_(inbox) {}

  // Asks the machine to add its state to this kSnapshot message, and then sends
  // it.
  void Send(Message message);
  // No snapshot can be made for `to` at present; raft will offer another one.
  void Postpone(MemberId to);
  // Reports to raft the failures whose pause is over. A no-op on a follower.
  void ReportFailures();
  // Keeps retaining the log for members that have received a snapshot and are
  // still catching up. See LogHolds::Matched for `needed`.
  void FollowProgress(LogIndex needed);
  // Reports that the log has grown by `bytes`. The faster the log grows, the
  // faster the snapshots in flight are sent (see Due).
  void Logged(uint64_t bytes) {
    logged_bytes_->fetch_add(bytes, std::memory_order_relaxed);
  }
  // Returns the index, at most `wanted`, up to which the log may be released.
  LogIndex LimitRelease(LogIndex wanted);
  // Forgets all members. Called when leadership changes.
  void Clear();
  // Snapshots that are still being made will not be sent.
  void Stop() { stopped_ = true; }

 private:
  bool LeadsIn(Term term) const {
    return raft_->is_leader() && raft_->term() == term;
  }
  std::function<double()> Due(MemberId to, uint64_t database_bytes) const;
  void Hand(MemberId to, Term term, StatusOr<OutgoingSnapshot> snapshot);
  void Sent(MemberId to, Term term, bool ok);

  const ReplicaDeps world_;
  const uint64_t max_log_bytes_;
  const std::string spill_directory_;
  Raft* const raft_;
  Machine* const machine_;
  Inbox* const inbox_;

  // The total of Logged(), which the threads that send snapshots read.
  const std::shared_ptr<std::atomic<uint64_t>> logged_bytes_ =
      std::make_shared<std::atomic<uint64_t>>();
  SnapshotOffers offers_;
  LogHolds holds_;
  bool stopped_ = false;
};

}  // namespace strata::raft
