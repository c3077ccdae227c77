#include "server/orders.h"

#include <algorithm>
#include <cctype>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "node/cluster/rejoin/record.h"
#include "node/cluster/rejoin/recovery.h"
#include "node/directory/data_dir.h"
#include "node/directory/identity.h"

namespace strata::server {
namespace {

using node::rejoin::Orders;
using node::rejoin::ReadOrders;

constexpr size_t kMaxRecoveryIdBytes = 64;
constexpr size_t kMaxRecoveryIds = 100;

bool IsRecoveryId(const std::string& id) {
  return !id.empty() && id.size() <= kMaxRecoveryIdBytes &&
         std::ranges::all_of(id, [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-';
         });
}

bool HasNewId(const ServerOptions& options, const Orders& orders) {
  return !options.recovery_id.empty() &&
         std::ranges::count(orders.recovery_ids, options.recovery_id) == 0;
}

Status CheckRestoreSource(const RestoreSource& source) {
  if (!source.snapshot.empty() && !source.archive.empty()) {
    return InvalidArgumentError(
        "set only one of --restore-snapshot and --restore-archive");
  }
  if (source.has_point() && source.archive.empty()) {
    return InvalidArgumentError(
        "--restore-timeline and --restore-to-* require --restore-archive");
  }
  if (source.to_revision ? source.to_time || source.to_index
                         : source.to_time && source.to_index) {
    return InvalidArgumentError(
        "set only one of --restore-to-revision, --restore-to-time and "
        "--restore-to-index");
  }
  if (source.keep_revision && source.new_revision) {
    return InvalidArgumentError(
        "set only one of --keep-revision and --new-revision");
  }
  return Status::Ok();
}

Status CheckRecoverFrom(const ServerOptions& options) {
  const node::NodeOptions& node = options.node;
  if (options.recover_from.empty() || !IsRecoveryId(options.recovery_id)) {
    return InvalidArgumentError(
        "--recover-from and --recovery-id require each other; the ID is up to "
        "64 letters, digits and \"._-\", such as today's date");
  }
  if (!node.auto_rejoin || node.force_new_cluster) {
    return InvalidArgumentError(
        "--recover-from requires --auto-rejoin, and excludes "
        "--force-new-cluster");
  }
  if (node.initial_cluster.empty()) {
    return InvalidArgumentError("--recover-from requires --initial-cluster");
  }
  return Status::Ok();
}

// Only for an id that has yet to act: the list may change afterwards.
Status CheckListed(const ServerOptions& options) {
  const node::NodeOptions& node = options.node;
  ASSIGN_OR_RETURN(const auto listed,
                   node::ParseInitialCluster(node.initial_cluster,
                                             node.initial_cluster_token));
  if (std::ranges::count(listed, options.recover_from,
                         &snapshot::MemberRecord::name) == 0) {
    return InvalidArgumentError(
        Format("--recover-from names {}, which is not in --initial-cluster",
               options.recover_from));
  }
  return node::FindLocalMember(listed, node.name,
                               node.initial_advertise_peer_urls)
      .status();
}

}  // namespace

Status CheckRecoveryOptions(const ServerOptions& options) {
  RETURN_IF_ERROR(CheckRestoreSource(options.restore));
  if (!options.recover_from.empty() || !options.recovery_id.empty()) {
    RETURN_IF_ERROR(CheckRecoverFrom(options));
  }
  if (!options.standby.url.empty()) {
    if (!options.restore.any()) return Status::Ok();
    return InvalidArgumentError(
        "--standby-of excludes --restore-snapshot and --restore-archive");
  }
  const bool restores_own =
      options.archive_bootstrap == ArchiveBootstrap::kRestore;
  if (restores_own && options.archive.url.empty()) {
    return InvalidArgumentError(
        "--archive-bootstrap=restore requires --archive-url");
  }
  if (!restores_own && !options.restore.any()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto peers, node::rejoin::ListedPeers(options.node));
  if (options.node.auto_rejoin || (peers.empty() && !options.bootstrap.any())) {
    return Status::Ok();
  }
  return InvalidArgumentError(
      "several members can restore at their start only with --auto-rejoin; set "
      "it, or restore each member with stratautl");
}

StatusOr<NewOrders> FindNewOrders(const ServerOptions& options,
                                  Logger* logger) {
  const bool force = options.node.force_new_cluster;
  if (!force && options.recovery_id.empty()) return NewOrders();
  ASSIGN_OR_RETURN(const Orders orders,
                   ReadOrders(options.env, options.node.data_dir));
  if (force && orders.force_flag_used) {
    logger->Warn(
        "ignoring --force-new-cluster, because the previous start had it too; "
        "remove the flag. "
        "To recover again, run `stratactl cluster recover`, or first start "
        "once without the flag");
  }
  const NewOrders found{.force = force && !orders.force_flag_used,
                        .recover = HasNewId(options, orders)};
  if (found.recover && options.env->Exists(node::DataPaths(options.node).wal)) {
    RETURN_IF_ERROR(CheckListed(options));
  }
  return found;
}

Status NoteOrders(const ServerOptions& options,
                  const node::NodeOptions& opened) {
  const bool force = options.node.force_new_cluster;
  const bool ordered = force || !options.recovery_id.empty();
  const StatusOr<Orders> old = ReadOrders(options.env, options.node.data_dir);
  if (!old.ok()) return ordered ? old.status() : Status::Ok();
  Orders orders = *old;
  // `stratactl cluster recover` hides a flag that is still configured.
  if (options.recovery_id.empty()) orders.force_flag_used = force;
  if (HasNewId(options, orders)) {
    std::vector<std::string>& ids = orders.recovery_ids;
    if (ids.size() >= kMaxRecoveryIds) ids.erase(ids.begin());
    ids.push_back(options.recovery_id);
  }
  if (opened.recovering) {
    ASSIGN_OR_RETURN(orders.invited, node::rejoin::ListedPeers(opened));
  }
  if (orders == *old) return Status::Ok();
  // Without an order, a full disk must not keep the member from starting.
  Status written = WriteOrders(options.env, options.node.data_dir, orders);
  return ordered ? std::move(written) : Status::Ok();
}

bool AwaitsPeers(const ServerOptions& options) {
  const StatusOr<Orders> orders =
      ReadOrders(options.env, options.node.data_dir);
  return orders.ok() && !orders->invited.empty();
}

StatusOr<ServerOptions> WithOrder(ServerOptions options,
                                  const node::rejoin::RecoverRequest& order) {
  node::NodeOptions& node = options.node;
  options.recover_from = order.from;
  options.recovery_id = order.id;
  // The command has compared the logs, and the operator has confirmed it.
  options.recovery_discard_later_commits = true;
  options.restore.keep_revision = !order.skip_revisions;
  options.bootstrap = {};
  node.auto_rejoin = true;
  node.force_new_cluster = false;
  node.initial_cluster = order.initial_cluster;
  node.initial_cluster_token = order.token;
  ASSIGN_OR_RETURN(const auto listed, node::ParseInitialCluster(
                                          order.initial_cluster, order.token));
  for (const snapshot::MemberRecord& member : listed) {
    if (member.name == node.name)
      node.initial_advertise_peer_urls = member.peer_urls;
  }
  RETURN_IF_ERROR(CheckRecoverFrom(options));
  RETURN_IF_ERROR(FindNewOrders(options, Logger::Null()).status());
  return options;
}

}  // namespace strata::server
