#include "node/replication/standby/standby_dir.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/format.h"
#include "engine/backends/btree_backend.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "engine/store/store.h"
#include "node/directory/identity.h"
#include "node/directory/restore.h"
#include "node/directory/stored_cluster.h"
#include "node/state/cluster.h"
#include "raft/shell/incoming_snapshot.h"

namespace strata::node {
namespace {

// A compaction may have removed all changes of the newest revisions.
StatusOr<Revision> StoreRevision(const engine::View& view) {
  ASSIGN_OR_RETURN(Revision revision, NewestRevision(view));
  for (const std::string_view key :
       {engine::meta::kScheduledCompact, engine::meta::kFinishedCompact}) {
    ASSIGN_OR_RETURN(const auto value, view.Get(engine::Table::kMeta, key));
    if (!value.has_value()) continue;
    engine::ChangeId id = {};
    bool tombstone = false;
    if (!engine::ParseRevisionKey(*value, &id, &tombstone)) {
      return DataLossError(Format("meta: {} is not a revision", key));
    }
    revision = std::max(revision, id.main);
  }
  return std::max(revision, Revision(1));
}

StatusOr<DatabaseSummary> Summarize(const engine::View& view) {
  DatabaseSummary summary;
  ASSIGN_OR_RETURN(summary.revision, StoreRevision(view));
  ASSIGN_OR_RETURN(summary.applied, StoredAppliedIndex(view));
  ASSIGN_OR_RETURN(const uint64_t term, MetaNumber(view, engine::meta::kTerm));
  if (term > 0) summary.term = Term(term);
  ASSIGN_OR_RETURN(summary.cluster_version, StoredClusterVersion(view));
  return summary;
}

StatusOr<DatabaseSummary> FetchAndSummarize(EntrySource* source, LogIndex after,
                                            Env* env, const std::string& path,
                                            Logger* logger) {
  RETURN_IF_ERROR(source->FetchDatabase(after, path));
  ASSIGN_OR_RETURN(DatabaseSummary summary,
                   SummarizeDatabase(env, path, logger));
  if (summary.applied > after) return summary;
  return DataLossError(
      Format("the fetched database is at entry {}, but one after entry {} was "
             "requested",
             summary.applied, after));
}

StatusOr<Level> StandbyLevel(const NodeOptions& options,
                             const std::string& cluster_version) {
  if (cluster_version.empty() || cluster_version == kLeastVersion) {
    return options.level.value_or(Level::V3_5());
  }
  ASSIGN_OR_RETURN(const Level level, Level::OfClusterVersion(cluster_version));
  if (options.level.value_or(level) >= level) {
    return options.level.value_or(level);
  }
  return FailedPreconditionError(
      Format("--etcd-level {} is lower than the primary's version {}; leave "
             "the flag out",
             options.level->ToString(), cluster_version));
}

}  // namespace

StatusOr<DatabaseSummary> SummarizeDatabase(Env* env, const std::string& path,
                                            Logger* logger) {
  BtreeOptions btree;
  btree.initial_mmap_bytes = 0;
  ASSIGN_OR_RETURN(const auto backend,
                   engine::OpenBtreeBackend(env, path, btree, logger));
  ASSIGN_OR_RETURN(const auto view, backend->NewView());
  return Summarize(*view);
}

StatusOr<DatabaseSummary> FetchStandbyDatabase(
    EntrySource* source, LogIndex after, Env* env,
    const std::string& snap_directory, Logger* logger) {
  const std::string path =
      raft::IncomingDatabasePath(snap_directory, LogIndex());
  if (env->Exists(path)) RETURN_IF_ERROR(env->Remove(path));
  StatusOr<DatabaseSummary> summary =
      FetchAndSummarize(source, after, env, path, logger);
  if (!summary.ok()) {
    env->Remove(path).IgnoreError();  // it may not exist
    return summary;
  }
  RETURN_IF_ERROR(env->Rename(
      path, raft::IncomingDatabasePath(snap_directory, summary->applied)));
  return summary;
}

StatusOr<DataDir> OpenStandbyDir(const NodeOptions& options,
                                 const NodeDeps& world) {
  const DataPaths paths(options);
  if (!world.env->Exists(paths.database)) {
    return NotFoundError(Format("{} does not exist", paths.database));
  }
  DataDir dir;
  ASSIGN_OR_RETURN(dir.backend, OpenTables(options, world, paths));
  RETURN_IF_ERROR(
      raft::RemoveIncoming(world.env, paths.snap, LogIndex(UINT64_MAX)));
  ASSIGN_OR_RETURN(const auto view, dir.backend->NewView());
  ASSIGN_OR_RETURN(const DatabaseSummary summary, Summarize(*view));
  ASSIGN_OR_RETURN(dir.level, StandbyLevel(options, summary.cluster_version));
  dir.member = MakeMemberId(options.initial_advertise_peer_urls,
                            Format("standby {}", world.source->history()));
  dir.cluster = MakeClusterId({dir.member});
  dir.applied = dir.last_index = summary.applied;
  dir.hard_state.term = dir.last_term = summary.term;
  snapshot::MemberRecord& self = dir.snapshot_membership.members[dir.member];
  self.id = dir.member;
  self.name = options.name;
  self.peer_urls = options.initial_advertise_peer_urls;
  self.client_urls = options.advertise_client_urls;
  dir.snapshot_membership.cluster_version = summary.cluster_version;
  dir.snapshot_conf_state.voters = {dir.member};
  dir.wal = Wal::Discarding();
  dir.alone = false;
  return dir;
}

}  // namespace strata::node
