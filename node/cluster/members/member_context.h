#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>

#include "base/mutex.h"
#include "base/posix/file_watch.h"
#include "base/status.h"
#include "base/types.h"
#include "node/cluster/lineage/tracker.h"
#include "node/cluster/members/cluster_clock.h"
#include "node/cluster/members/damage_alarms.h"
#include "node/cluster/members/timers.h"
#include "node/common/options.h"
#include "node/directory/data_dir.h"
#include "node/replication/entry_source.h"
#include "node/replication/replicator.h"
#include "node/state/cluster.h"
#include "node/stats/node_stats.h"
#include "strata/level.h"

namespace strata::node {

class DiskSpace;  // node/limits/space/disk_space.h

// State shared by all parts of a member: its identity, options and environment,
// and the cluster's membership. The context is created before the parts and
// outlives them.
struct MemberContext {
  MemberContext(const NodeOptions& node_options, const NodeDeps& node_world,
                const DataDir& dir)
      : options(node_options),
        world(node_world),
        self(dir.member),
        cluster_id(dir.cluster),
        level(dir.level),
        cluster(dir.snapshot_membership, dir.snapshot_conf_state,
                options.max_learners),
        joins_as_learner(JoinsAsLearner(options, self)),
        damage(self, world.transport != nullptr, world.loop, world.logger),
        history(Random(world.random_seed ^ self.value()).Next() ^
                static_cast<uint64_t>(world.loop->WallNow())),
        timers(world.loop) {}
  MemberContext(const MemberContext&) = delete;
  MemberContext& operator=(const MemberContext&) = delete;

  // The member cannot continue: logs why, and has the process stopped. Any
  // thread.
  void Fail(const Status& status) const {
    world.logger->Error("cannot continue", {{"error", status}});
    {
      const MutexLock lock(&failure_mutex_);
      if (failure_.ok()) failure_ = status;
    }
    world.on_fatal(status);
  }
  // The first error that Fail was given, or OK. Any thread.
  Status failure() const {
    const MutexLock lock(&failure_mutex_);
    return failure_;
  }

  // See Replicator::CheckReconfigurable. Any thread.
  Status CheckReconfigurable() const {
    const Replicator* const replicator = log;
    return replicator == nullptr ? Status::Ok()
                                 : replicator->CheckReconfigurable();
  }

  // Fails if this member cannot have peers. Any thread.
  Status CheckTransport() const {
    RETURN_IF_ERROR(CheckReconfigurable());
    if (world.transport != nullptr) return Status::Ok();
    if (world.source != nullptr) return StandbyRefusal();
    return UnimplementedError(
        "members can be added to a single-node cluster only if it was started "
        "with --listen-peer-urls or --initial-cluster");
  }

  // Whether this member is a learner that does not become a voter by itself.
  // Before its first snapshot a new member is not in its own table, so the
  // record it got when it joined is used. Any thread.
  bool IsLearner() const {
    return cluster.IsLearner(self) ||
           (joins_as_learner && !cluster.Find(self).has_value());
  }

  // The other voters and learners. Any thread.
  std::vector<MemberId> OtherMembers() const {
    const raft::ConfState all = cluster.conf_state();
    std::vector<MemberId> others(all.voters.begin(), all.voters.end());
    others.insert(others.end(), all.learners.begin(), all.learners.end());
    std::erase(others, self);
    return others;
  }

  // The term in which this member leads and has applied an entry, so that it
  // knows everything that the leaders before it have decided. 0: there is no
  // such term, for a member that is alone too. Any thread.
  Term EstablishedTerm() const { return Term(reign.load()); }

  // Owns world.env. Set before the parts are created; null in their tests.
  std::shared_ptr<DiskSpace> space;
  // Watches the log and the database. Null if the member has no log.
  std::shared_ptr<FileWatch> files;
  const NodeOptions options;
  const NodeDeps world;
  const MemberId self;
  const ClusterId cluster_id;
  const Level level;

  // Any thread.
  NodeCounters counters;
  ClusterClock wall{world.loop};
  Cluster cluster;
  const bool joins_as_learner;
  DamageAlarms damage;
  HistoryTracker history;
  std::atomic<uint64_t> reign{0};  // see EstablishedTerm; written on the loop
  // For LogBeforeStore; null while the member is opened.
  std::atomic<Replicator*> log{nullptr};

  // Bound to world.loop.
  Timers timers;

 private:
  static bool JoinsAsLearner(const NodeOptions& options, MemberId self) {
    if (!options.join.has_value()) return false;
    const auto& members = options.join->members;
    const auto found =
        std::ranges::find(members, self, &snapshot::MemberRecord::id);
    return found != members.end() && found->is_learner && !found->becomes_voter;
  }

  mutable Mutex failure_mutex_;
  mutable Status failure_ GUARDED_BY(failure_mutex_);
};

}  // namespace strata::node
