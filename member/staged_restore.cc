#include "member/staged_restore.h"

#include <string>
#include <vector>

#include "base/strings.h"
#include "server/directory/data_dir.h"
#include "server/rejoin/record.h"
#include "server/rejoin/recovery.h"

namespace strata::member {
namespace {

constexpr char kStagedSuffix[] = ".restored";

std::string CommittedPath(const server::NodeOptions& node) {
  return JoinPath(server::DataPaths(node).member, "restored");
}

// Empty unless there is a --wal-dir, which may be on another file system.
std::string SeparateLog(const server::NodeOptions& node) {
  return node.wal_dir.substr(0, node.wal_dir.find_last_not_of('/') + 1);
}

}  // namespace

Status RestoreInPlace(
    Env* env, const server::NodeOptions& node,
    const std::function<Status(server::RestoreOptions)>& restore) {
  const std::string member = server::DataPaths(node).member;
  std::vector<std::string> pairs = node.initial_advertise_peer_urls;
  for (std::string& url : pairs) url.insert(0, node.name + "=");
  server::RestoreOptions staged{
      .name = node.name,
      .data_dir = JoinPath(member, "restoring"),
      .initial_cluster = JoinCommas(pairs),
      .initial_cluster_token = node.initial_cluster_token,
      .initial_advertise_peer_urls = node.initial_advertise_peer_urls};
  if (!node.wal_dir.empty()) {
    staged.wal_dir = SeparateLog(node) + kStagedSuffix;
    RETURN_IF_ERROR(env->RemoveAll(staged.wal_dir));
  }
  RETURN_IF_ERROR(env->RemoveAll(staged.data_dir));
  RETURN_IF_ERROR(env->MakeDirs(staged.data_dir));
  RETURN_IF_ERROR(restore(staged));
  server::rejoin::Orders orders;
  ASSIGN_OR_RETURN(orders.invited, server::rejoin::ListedPeers(node));
  RETURN_IF_ERROR(WriteOrders(env, staged.data_dir, orders));
  RETURN_IF_ERROR(env->Rename(staged.data_dir, CommittedPath(node)));
  return FinishRestore(env, node);
}

Status FinishRestore(Env* env, const server::NodeOptions& node) {
  const std::string from = JoinPath(CommittedPath(node), "member");
  if (!env->Exists(from)) return Status::Ok();
  const std::string to = server::DataPaths(node).member;
  RETURN_IF_ERROR(env->SyncDir(to));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env->List(from));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(env->Rename(JoinPath(from, name), JoinPath(to, name)));
  }
  RETURN_IF_ERROR(env->SyncDir(to));
  if (const std::string log = SeparateLog(node); !log.empty()) {
    if (env->Exists(log + kStagedSuffix)) {
      RETURN_IF_ERROR(env->Rename(log + kStagedSuffix, log));
    }
    RETURN_IF_ERROR(env->SyncDir(DirName(log)));
  }
  RETURN_IF_ERROR(env->RemoveAll(CommittedPath(node)));
  return env->SyncDir(to);
}

}  // namespace strata::member
