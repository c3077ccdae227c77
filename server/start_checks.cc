#include "server/start_checks.h"

#include <string>
#include <vector>

#include "base/format.h"
#include "extras/archive/writer/destination.h"
#include "node/above_store.h"
#include "node/directory/data_dir.h"
#include "node/directory/identity.h"
#include "node/directory/log_summary.h"
#include "server/orders.h"

namespace strata::server {
namespace {

// Every restore, also etcd's, takes a raft snapshot after the entries that add
// the members. Those have term 1, and the first start begins term 2.
bool IsRestoredAloneAndUnused(Env* env, const node::DataPaths& paths) {
  constexpr char kSnapshotOfOne[] = "0000000000000001-0000000000000001.snap";
  if (!env->Exists(JoinPath(paths.snap, kSnapshotOfOne))) return false;
  const auto log = node::ReadLogSummary(env, paths.wal);
  return log.ok() && log->last.index <= LogIndex(1);
}

// --initial-cluster has no effect on an existing directory, so members that
// were restored one by one would be separate clusters.
Status CheckNotRestoredAlone(const ServerOptions& options) {
  const node::NodeOptions& node = options.node;
  const auto listed = node::ParseInitialCluster(node.initial_cluster,
                                                node.initial_cluster_token);
  if (!listed.ok() || listed->size() < 2 || node.force_new_cluster ||
      !options.recover_from.empty() || AwaitsPeers(options) ||
      !IsRestoredAloneAndUnused(options.env, node::DataPaths(node))) {
    return Status::Ok();
  }
  return FailedPreconditionError(Format(
      "{} was restored as a cluster of one member, and would not join the "
      "others in --initial-cluster (in a program: peers). For one cluster, "
      "restore every member again, and give each restore that "
      "--initial-cluster. To run this member alone and add the others later, "
      "list only it for one start, or start it with --force-new-cluster",
      node.data_dir));
}

// The URL of the archive that the directory has, and the options lack.
std::string OmittedArchive(const ServerOptions& options) {
  if (!options.archive.url.empty()) return "";
  return archive::ReadDestination(options.env, options.node.data_dir)
      .value_or(archive::Destination())
      .url;
}

Status CheckArchiveNotOmitted(const ServerOptions& options) {
  const std::string url = OmittedArchive(options);
  if (url.empty() || options.archive_bootstrap == ArchiveBootstrap::kIgnore) {
    return Status::Ok();
  }
  // A copied volume becomes a cluster of its own through a recovery.
  ASSIGN_OR_RETURN(const NewOrders orders,
                   FindNewOrders(options, Logger::Null()));
  if (orders.recover) return Status::Ok();
  return FailedPreconditionError(Format(
      "this member has archived to {}, and would now run without a backup; set "
      "--archive-url (in a program: db.archive.url). To end its backup, start "
      "it once with --archive-bootstrap=ignore (ignore_archived_data)",
      url));
}

// A member that joins gets its cluster's data, so its old files may lie in a
// folder of its directory.
bool FoundsEmptyStore(const ServerOptions& options) {
  return !options.join_existing && !options.node.auto_rejoin &&
         options.replication == nullptr && options.standby.url.empty() &&
         !options.restore.any() &&
         options.archive_bootstrap != ArchiveBootstrap::kRestore;
}

}  // namespace

Status CheckDirectoryFits(const ServerOptions& options) {
  if (FoundsEmptyStore(options)) {
    RETURN_IF_ERROR(
        node::CheckNotAboveStore(options.env, options.node.data_dir));
  }
  RETURN_IF_ERROR(CheckNotRestoredAlone(options));
  return CheckArchiveNotOmitted(options);
}

Status NoteArchiveGivenUp(const ServerOptions& options) {
  if (OmittedArchive(options).empty()) return Status::Ok();
  return archive::WriteDestination(options.env, options.node.data_dir, {});
}

}  // namespace strata::server
