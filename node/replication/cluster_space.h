#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/types.h"
#include "raft/log_storage.h"
#include "raft/message.h"
#include "raft/raft.h"
#include "raft/shell/space_policy.h"

namespace strata::node {

class DiskSpace;  // node/limits/space/disk_space.h

// A member's report of its disk space. It travels in the field `reject_hint` of
// heartbeats and their responses, which neither our raft nor etcd's reads in
// those messages. A member with plenty of space sends 0, as etcd does.
struct SpaceReport {
  // The bytes that can still be written without using the reserve. A follower
  // reports this for its own disk, and a leader for the best quorum.
  std::optional<int64_t> headroom = std::nullopt;  // nullopt: plenty
  bool full = false;
  // From a follower: the size of its reserve (the space set aside for a full
  // disk), and whether it is declining entries for lack of space.
  int64_t reserve = 0;
  bool behind = false;
  // From the leader: tells the follower to accept all entries, even if they
  // take its reserved disk space.
  bool use_reserve = false;

  // Sizes are rounded up to KiB, and capped at 512 GiB.
  uint64_t Encode() const;
  static SpaceReport Decode(uint64_t bits);
};

// Keeps a cluster able to free its disks when they fill up. A member's reserve
// is the space that it sets aside for that, and its headroom is the space that
// is free beyond the reserve.
//
// - While a quorum has headroom, the cluster accepts puts. A leader without any
//   transfers leadership. A follower without any declines entries that add
//   data, so that its reserve stays intact.
// - When no quorum has headroom, all members refuse puts, and a quorum uses its
//   reserves for the deletes and compactions that free the disks.
// - A follower that has fallen behind catches up through its reserve: from the
//   log, if that fits and contains a compaction, or from a snapshot, once the
//   database is small enough.
//
// Bound to the node's loop.
class ClusterSpace final : public raft::SpacePolicy {
 public:
  // `space` outlives this object.
  explicit ClusterSpace(DiskSpace* space) : space_(space) {}

  void Attach(const raft::Raft* raft, const raft::LogStorage* log) override {
    raft_ = raft;
    log_ = log;
  }
  bool Receive(raft::Message* message) override;
  bool Send(raft::Message* message) override;
  LogIndex Tick() override;
  bool ShouldTransfer() const override { return should_transfer_; }
  bool IsFull(MemberId follower) const override;
  bool IsScarce() const override;
  Status CheckRead() const override;
  Status ExplainTimeout() const override;
  void SetLogBlocked(bool blocked) override;

 private:
  struct Follower {
    SpaceReport report;
    int silent_ticks = 0;
    bool use_reserve = false;
    bool sent_entries = false;  // since the last tick
    // If set, the entries after this index are known not to fit into the
    // follower's reserved disk space.
    std::optional<LogIndex> too_far_at = std::nullopt;
  };
  struct Voter {
    MemberId id;
    SpaceReport report;
    LogIndex match;
  };

  SpaceReport OwnReport() const;
  bool TakeAppend(raft::Message* append);
  // Returns the voters that respond: the leader first, then those with free
  // space, and within each group those with the longest log first.
  std::vector<Voter> RankVoters() const;
  LogIndex TickAsLeader();
  bool MayCatchUp(Follower* follower, LogIndex match) const;

  DiskSpace* const space_;
  const raft::Raft* raft_ = nullptr;
  const raft::LogStorage* log_ = nullptr;

  SpaceReport cluster_;  // computed here, or received from the leader
  // Used while this member is the leader.
  std::map<MemberId, Follower> followers_;
  bool should_transfer_ = false;
  // Used while this member is a follower.
  bool declined_ = false;  // an entry was declined since the last tick
  // The last term in which this member responded to an append that it declined.
  Term answered_term_;
  LogIndex committed_;  // the commit index at the last tick
};

}  // namespace strata::node
