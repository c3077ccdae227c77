#include "node/directory/check_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/format.h"
#include "engine/meta.h"
#include "engine/store/restore.h"
#include "node/directory/first_log.h"
#include "node/directory/identity.h"
#include "node/directory/member_level.h"
#include "node/directory/stored_cluster.h"
#include "node/state/cluster.h"
#include "node/state/command.h"
#include "node/state/removed.h"

namespace strata::node {
namespace {

// Members agree on the least version while some of them have never started.
bool IsDecided(const std::string& version) {
  return !version.empty() && version != kLeastVersion;
}

// Sets dir->alone to whether this is the only member. With several members,
// entries not known to be committed may still be replaced, so they are ignored
// here.
Status CheckMembers(const NodeDeps& world, const Cluster& cluster,
                    bool undecided_change, DataDir* dir) {
  const snapshot::Membership membership = cluster.membership();
  dir->alone = cluster.IsAlone(dir->member) && !undecided_change;
  if (membership.members.empty() || dir->alone) return Status::Ok();
  if (world.transport == nullptr) {
    return FailedPreconditionError(
               "the data directory belongs to a multi-member cluster, but no "
               "peer transport is configured")
        .WithReason(Reason::kClusterDirectory);
  }
  const auto& removed = membership.removed;
  if (std::find(removed.begin(), removed.end(), dir->member) != removed.end()) {
    return MemberRemovedError();
  }
  return Status::Ok();
}

// Whether the backend already has the entry's changes, so that it is not
// applied again. A v2 request stores nothing there.
bool IsStored(const raft::Entry& entry, const Command& command,
              LogIndex applied) {
  const auto* request =
      std::get_if<etcdserverpb::InternalRaftRequest>(&command);
  return entry.index <= applied && (request == nullptr || !request->has_v2());
}

bool ChangesOnlyDatabase(const Command& command) {
  const auto* request =
      std::get_if<etcdserverpb::InternalRaftRequest>(&command);
  if (request == nullptr)
    return std::holds_alternative<std::monostate>(command);
  return request->has_put() || request->has_delete_range() ||
         request->has_txn() || request->has_range() ||
         request->has_compaction() || request->has_lease_grant() ||
         request->has_lease_revoke() || request->has_lease_checkpoint() ||
         request->has_alarm() || request->has_authenticate();
}

// The last entry that stays in the log whatever other members have. A recovery
// keeps all entries but an uncommitted removal of the member itself.
StatusOr<LogIndex> LastDecided(const NodeOptions& options,
                               const WalContent& log, const DataDir& dir) {
  LogIndex decided = std::max(log.hard_state.commit, dir.applied);
  if (!options.recovering) return decided;
  Outline outline;
  for (const raft::Entry& entry : log.entries) {
    if (entry.index <= decided) continue;
    RETURN_IF_ERROR(DecodeOutline(entry, &outline));
    const auto* const change = std::get_if<raft::ConfChange>(&outline.command);
    if (change != nullptr && change->node == dir.member &&
        change->type == raft::ConfChangeType::kRemoveNode) {
      break;
    }
    decided = entry.index;
  }
  return decided;
}

StatusOr<Departure> PlanDeparture(const NodeOptions& options,
                                  const Cluster& cluster, LogIndex last,
                                  Term term, DataDir* dir) {
  const snapshot::Membership membership = cluster.membership();
  Departure departure{.last = last};
  ASSIGN_OR_RETURN(
      departure.entries,
      RemoveOthers(membership, cluster.conf_state(), dir->member, last, term));
  std::vector<std::string> urls = options.initial_advertise_peer_urls;
  std::ranges::sort(urls);
  dir->moved = options.recovering &&
               urls != membership.members.at(dir->member).peer_urls;
  if (dir->moved) {
    departure.entries.push_back(MoveVoter(
        dir->member, urls, last + departure.entries.size() + 1, term));
  }
  dir->alone = true;
  return departure;
}

// Does all of CheckLog except for the level. Returns the cluster version at the
// end of the log.
StatusOr<std::string> CheckEntries(const NodeOptions& options,
                                   const NodeDeps& world, const WalContent& log,
                                   DataDir* dir,
                                   std::optional<Departure>* departure) {
  ASSIGN_OR_RETURN(const LogOwner owner, DecodeLogOwner(log.metadata));
  dir->member = owner.member;
  dir->cluster = owner.cluster;
  ASSIGN_OR_RETURN(const LogIndex decided, LastDecided(options, log, *dir));
  Cluster cluster(dir->snapshot_membership, dir->snapshot_conf_state,
                  options.max_learners);
  cluster.SetStored(dir->stored_conf_state);
  // The entries up to the first membership change, and those of them that may
  // change the cluster.
  uint64_t undecided = 0;
  std::vector<Command> for_cluster;
  bool undecided_change = false;
  Outline outline;
  for (const raft::Entry& entry : log.entries) {
    if (entry.index <= dir->snapshot_index) continue;
    if (entry.index == dir->applied + 1) cluster.SetStored(std::nullopt);
    if (entry.index <= dir->applied && WritesOnlyKeys(entry)) continue;
    RETURN_IF_ERROR(DecodeOutline(entry, &outline));
    if (!IsStored(entry, outline.command, dir->applied)) {
      RETURN_IF_ERROR(CheckCommand(outline.command, entry.index));
    }
    if (entry.index <= decided) {
      RETURN_IF_ERROR(cluster.Apply(outline.command, /*store=*/nullptr));
    } else {
      undecided_change |= entry.type != raft::EntryType::kNormal;
      if (undecided_change) continue;
      ++undecided;
      if (!ChangesOnlyDatabase(outline.command))
        for_cluster.push_back(std::move(outline.command));
    }
  }
  const snapshot::Membership members = cluster.membership();
  const bool one = cluster.IsAlone(dir->member);
  if (options.force_new_cluster &&
      (options.recovering || !members.members.empty())) {
    // A sole member has committed everything in its log.
    ASSIGN_OR_RETURN(
        *departure,
        PlanDeparture(options, cluster, decided + (one ? undecided : 0),
                      std::max(log.hard_state.term, dir->snapshot_term), dir));
  } else {
    RETURN_IF_ERROR(CheckMembers(world, cluster, undecided_change, dir));
  }
  if (dir->alone && one) {
    for (const Command& command : for_cluster) {
      RETURN_IF_ERROR(cluster.Apply(command, /*store=*/nullptr));
    }
  }
  return cluster.membership().cluster_version;
}

// The cluster version in the database; empty if there is no database.
StatusOr<std::string> VersionInDatabase(const DataDir& dir) {
  if (dir.backend == nullptr) return std::string();
  ASSIGN_OR_RETURN(const auto view, dir.backend->NewView());
  return StoredClusterVersion(*view);
}

// The level of a restored directory, whose log has no cluster version yet: that
// of its backup, unless the user asks for another.
StatusOr<Level> RestoredLevel(const std::string& backup,
                              const NodeOptions& options, Logger* logger) {
  StatusOr<Level> found = Level::OfClusterVersion(backup);
  if (!options.level.has_value()) {
    if (found.ok()) return found;
    return FailedPreconditionError(
        Format("{} was restored from a backup of an unknown level ({}); choose "
               "a level with --etcd-level",
               options.data_dir, found.status().message()));
  }
  if (!found.ok() || *options.level < *found) {
    logger->Warn(
        "--etcd-level is below the version of the restored backup; the "
        "cluster is lowered to that level",
        {{"etcd-level", options.level->ToString()}, {"backup", backup}});
  }
  return *options.level;
}

}  // namespace

EntryFilter StartFilter(const NodeOptions& options) {
  // For followers that are slightly behind. The others get a snapshot.
  constexpr uint64_t kRecentBytes = 8 << 20;
  const auto needed = [](const raft::Entry& entry) {
    if (WritesOnlyKeys(entry)) return false;
    Outline outline;
    // CheckLog reports an entry that cannot be decoded.
    return !DecodeOutline(entry, &outline).ok() ||
           !ChangesOnlyDatabase(outline.command);
  };
  return {.needed = needed,
          .recent_bytes = std::min(kRecentBytes, options.max_log_bytes)};
}

Status CheckNotBeforeRestore(std::string_view metadata,
                             const engine::View& database,
                             const std::string& path) {
  const Revision least = LeastCompactionOf(metadata);
  if (least == Revision()) return Status::Ok();
  ASSIGN_OR_RETURN(
      const Revision compacted,
      engine::ReadCompaction(database, engine::meta::kScheduledCompact));
  if (compacted >= least) return Status::Ok();
  return DataLossError(
      Format("{} is not the database of this log: the store was restored at "
             "revision {}, and the file is from before that. Put the right "
             "file back, or restore a backup into a new directory",
             path, least));
}

Status CheckLog(const NodeOptions& options, const NodeDeps& world,
                const WalContent& log, DataDir* dir,
                std::optional<Departure>* departure) {
  if (dir->backend != nullptr) {
    ASSIGN_OR_RETURN(const auto view, dir->backend->NewView());
    RETURN_IF_ERROR(CheckNotBeforeRestore(log.metadata, *view,
                                          DataPaths(options).database));
  }
  ASSIGN_OR_RETURN(const std::string logged,
                   CheckEntries(options, world, log, dir, departure));
  if (IsDecided(logged)) {
    ASSIGN_OR_RETURN(const Level cluster, Level::OfClusterVersion(logged));
    ASSIGN_OR_RETURN(dir->level,
                     MemberLevel(cluster, options.level, dir->alone));
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(const std::string stored, VersionInDatabase(*dir));
  if (!IsDecided(stored)) {
    dir->level = options.level.value_or(Level::V3_5());
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(dir->level, RestoredLevel(stored, options, world.logger));
  // From 3.6 on etcd continues at the version in the database, and its leader
  // never logs that version. Earlier releases wait for the leader to log one.
  const StatusOr<Level> backup = Level::OfClusterVersion(stored);
  if (!backup.ok() || !backup->StoresStorageVersion() || dir->level < *backup) {
    return Status::Ok();
  }
  // The version can change the effect of entries, so check them again.
  dir->snapshot_membership.cluster_version = stored;
  return CheckEntries(options, world, log, dir, departure).status();
}

}  // namespace strata::node
