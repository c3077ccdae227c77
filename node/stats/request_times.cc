#include "node/stats/request_times.h"

#include <chrono>
#include <iterator>
#include <utility>

#include "node/proto/raft_internal.pb.h"

namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;

struct Kind {
  std::string_view name;
  bool (InternalRaftRequest::*has)() const;
};

// The most frequent ones first; the last is for all others.
constexpr Kind kKindsInOrder[] = {
    {"Put", &InternalRaftRequest::has_put},
    {"Txn", &InternalRaftRequest::has_txn},
    {"DeleteRange", &InternalRaftRequest::has_delete_range},
    {"LeaseGrant", &InternalRaftRequest::has_lease_grant},
    {"LeaseRevoke", &InternalRaftRequest::has_lease_revoke},
    {"LeaseCheckpoint", &InternalRaftRequest::has_lease_checkpoint},
    {"Compaction", &InternalRaftRequest::has_compaction},
    {"Range", &InternalRaftRequest::has_range},
    {"Alarm", &InternalRaftRequest::has_alarm},
    {"ClusterVersionSet", &InternalRaftRequest::has_cluster_version_set},
    {"ClusterMemberAttrSet", &InternalRaftRequest::has_cluster_member_attr_set},
    {"DowngradeInfoSet", &InternalRaftRequest::has_downgrade_info_set},
    {"Authenticate", &InternalRaftRequest::has_authenticate},
    {"AuthEnable", &InternalRaftRequest::has_auth_enable},
    {"AuthDisable", &InternalRaftRequest::has_auth_disable},
    {"AuthStatus", &InternalRaftRequest::has_auth_status},
    {"AuthUserAdd", &InternalRaftRequest::has_auth_user_add},
    {"AuthUserDelete", &InternalRaftRequest::has_auth_user_delete},
    {"AuthUserChangePassword",
     &InternalRaftRequest::has_auth_user_change_password},
    {"AuthUserGrantRole", &InternalRaftRequest::has_auth_user_grant_role},
    {"AuthUserGet", &InternalRaftRequest::has_auth_user_get},
    {"AuthUserRevokeRole", &InternalRaftRequest::has_auth_user_revoke_role},
    {"AuthUserList", &InternalRaftRequest::has_auth_user_list},
    {"AuthRoleAdd", &InternalRaftRequest::has_auth_role_add},
    {"AuthRoleGrantPermission",
     &InternalRaftRequest::has_auth_role_grant_permission},
    {"AuthRoleGet", &InternalRaftRequest::has_auth_role_get},
    {"AuthRoleRevokePermission",
     &InternalRaftRequest::has_auth_role_revoke_permission},
    {"AuthRoleDelete", &InternalRaftRequest::has_auth_role_delete},
    {"AuthRoleList", &InternalRaftRequest::has_auth_role_list},
    {"Unknown", nullptr}};

size_t KindOf(const InternalRaftRequest& request) {
  for (size_t kind = 0;; ++kind) {
    // gcc 12's bounds sanitizer miscompiles a call through the array itself.
    const auto has = kKindsInOrder[kind].has;
    if (has == nullptr || (request.*has)()) return kind;
  }
}

}  // namespace

void RequestTimes::Add(const InternalRaftRequest& request, bool ok,
                       Duration took, std::span<const double> bounds,
                       ByKind* all) {
  const double seconds = std::chrono::duration<double>(took).count();
  size_t place = 0;
  while (place < bounds.size() && seconds > bounds[place]) ++place;
  Series& series = (*all)[KindOf(request)][ok ? 1 : 0];
  Bump(&series.counts[place]);
  Bump(&series.nanoseconds, static_cast<uint64_t>(took.count()));
}

std::vector<RequestTimes::Value> RequestTimes::Read(
    const ByKind& all, std::span<const double> bounds) {
  static_assert(std::size(kKindsInOrder) == kKinds);
  std::vector<Value> values;
  for (size_t kind = 0; kind < kKinds; ++kind) {
    for (const bool ok : {false, true}) {
      const Series& series = all[kind][ok ? 1 : 0];
      HistogramValue took = {.bounds = bounds};
      uint64_t sum = 0;
      for (size_t place = 0; place <= bounds.size(); ++place) {
        sum += took.counts.emplace_back(series.counts[place]);
      }
      if (sum == 0) continue;
      took.sum = static_cast<double>(series.nanoseconds) / 1e9;
      values.push_back({kKindsInOrder[kind].name, ok, std::move(took)});
    }
  }
  return values;
}

}  // namespace strata::node
