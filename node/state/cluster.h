#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/rw_lock.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "node/state/command.h"
#include "raft/configuration.h"
#include "raft/types.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// The cluster's version while some member's version is unknown.
inline constexpr char kLeastVersion[] = "3.0.0";

// The maximum number of learners, as in etcd.
inline constexpr size_t kMaxLearners = 1;

// The value of each record of the removed members.
inline constexpr std::string_view kRemovedMark = "removed";
// The key of the cluster version in the cluster table.
inline constexpr std::string_view kClusterVersionKey = "clusterVersion";

// The storage version to record in the meta table; there is none before 3.6.
std::optional<std::string> StorageVersion(const std::string& cluster_version);

// The context of a change that makes a learner a voter.
std::string EncodePromotion(MemberId id);
bool IsPromotion(const raft::ConfChange& change);

// The state of a downgrade, in which members are replaced one by one with an
// earlier release.
struct Downgrade {
  bool enabled = false;
  std::string target = {};  // "3.4.0"
};

// The cluster's membership and version, according to the log. Changed on one
// thread (replay, then the node's loop); copied from any.
//
// As in etcd, two things are kept apart. The members table has names, URLs and
// the learner mark: it serves for display and addressing, and in many
// directories it is wrong. Raft's configuration starts from a snapshot and
// changes with the applied entries. Only that configuration determines the
// voters.
class Cluster {
 public:
  Cluster() = default;
  // `counted` is raft's configuration at the same entry. All members must have
  // the same `max_learners`, or they disagree on a change.
  Cluster(snapshot::Membership start, const raft::ConfState& counted,
          size_t max_learners = kMaxLearners)
      : max_learners_(max_learners),
        membership_(std::move(start)),
        counted_(raft::Configuration::From(counted)) {}

  // Applies a command that concerns the cluster; other commands and rejected
  // ones have no effect. `store` gets the same change in its tables; it is null
  // while replaying entries that the backend already has.
  Status Apply(const Command& command, engine::Store* store);
  // Returns the reason if the request is refused; all members get the same one.
  Status Apply(const etcdserverpb::InternalRaftRequest& request,
               engine::Store* store);

  // Sets the raft configuration stored in the database, for use while entries
  // that the database has are replayed. The log does not say whether a
  // promotion that follows an update took effect (docs/levels.md).
  void SetStored(std::optional<raft::ConfState> stored);

  // OK if the membership change would take effect, else etcd's error; all
  // members agree. A refused change alters neither the table nor raft's
  // configuration.
  Status Check(const raft::ConfChange& change) const;

  // Loads the downgrade state, which a Membership lacks. Call before any other
  // method, and whenever the store's content has been replaced.
  Status Restore(const engine::Store& store);
  // Call when a received snapshot has replaced the whole state.
  void Replace(snapshot::Membership membership, const raft::ConfState& counted);

  snapshot::Membership membership() const;
  Downgrade downgrade() const;
  // Counts the applied entries that an etcd member must not read from the log:
  // the start and end of a downgrade and version changes during it, learners
  // beyond etcd's limit, the v2 requests before the version that ends them, and
  // password hashes at versions whose members hash passwords themselves. A raft
  // snapshot after each such entry hides it. So does one after a sorted load,
  // whose records no member could get from the log.
  uint64_t snapshots_wanted() const { return snapshots_wanted_; }
  std::optional<snapshot::MemberRecord> Find(MemberId id) const;
  bool IsRemoved(MemberId id) const;
  // False for a learner that is promoted automatically.
  bool IsLearner(MemberId id) const;
  // Raft's configuration: its voters and learners.
  raft::ConfState conf_state() const;
  // Whether `self` is a voter and the only member, in the table and in raft.
  bool IsAlone(MemberId self) const;

 private:
  Status ApplyConfChange(const raft::ConfChange& change, engine::Store* store);
  Status CheckLocked(const raft::ConfChange& change) const
      REQUIRES_SHARED(lock_);
  Status CheckAdd(const raft::ConfChange& change) const REQUIRES_SHARED(lock_);
  // `with_new_voters` includes learners that are promoted automatically.
  size_t CountLearners(bool with_new_voters) const REQUIRES_SHARED(lock_);
  Status CheckUrls(const snapshot::MemberRecord& member) const
      REQUIRES_SHARED(lock_);
  Status ApplyV2(const etcdserverpb::Request& request, engine::Store* store);
  void Update(const snapshot::MemberRecord& update,
              snapshot::MemberRecord* member) const REQUIRES_SHARED(lock_);
  bool UpdateReplacesMark() const REQUIRES_SHARED(lock_);
  bool CountsAsLearner(MemberId id) const REQUIRES_SHARED(lock_);
  Status SetAttributes(MemberId id, const std::string& name,
                       const std::vector<std::string>& client_urls,
                       engine::Store* store);
  void SetVersion(const std::string& version, engine::Store* store);
  void SetDowngrade(const Downgrade& downgrade, engine::Store* store);
  void SaveMember(const snapshot::MemberRecord& member, engine::Store* store);

  const size_t max_learners_ = kMaxLearners;
  mutable RwLock lock_;  // each request asks whether this is a learner
  snapshot::Membership membership_ GUARDED_BY(lock_);
  raft::Configuration counted_ GUARDED_BY(lock_);
  std::optional<raft::ConfState> stored_ GUARDED_BY(lock_);
  Downgrade downgrade_ GUARDED_BY(lock_);
  std::atomic<uint64_t> snapshots_wanted_ = 0;
};

}  // namespace strata::node
