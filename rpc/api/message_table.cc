#include "rpc/api/message_table.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <unordered_map>
#include <utility>

#include "node/common/base_call.h"
#include "node/common/promote_call.h"
#include "node/limits/tenants/fields.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/deadline_call.h"
#include "rpc/api/diff_call.h"
#include "rpc/api/erase_call.h"
#include "rpc/api/etcd_fields.h"
#include "rpc/api/history_call.h"
#include "rpc/api/keep_call.h"

// tests/library/proto/tables_test.cc fails for a message or a field of
// node/proto/ that these tables lack.
namespace strata::rpc {
namespace {

using wire::kKey;
using wire::kNoKey;
using wire::kRangeEnd;
using wire::SchemaOf;

wire::Schema NoFields() { return {}; }

constexpr std::pair<std::string_view, wire::Schema (*)()> kOwnMessages[] = {
    {"Empty", NoFields},
    {"HistoryRequest", SchemaOf<HistoryCall>},
    {"HistoryPage", SchemaOf<HistoryPage>},
    {"TimeBounds", SchemaOf<engine::TimeBounds>},
    {"RangeRequest", SchemaOf<wire::EtcdRangeRequest>},
    {"RangeResponse", SchemaOf<wire::EtcdRangeResponse>},
    {"GapList", SchemaOf<GapList>},
    {"PurgedRevisionResponse", SchemaOf<PurgedRevisionResponse>},
    {"DeadlineRequest", SchemaOf<DeadlineRequest>},
    {"DeadlineResponse", SchemaOf<DeadlineResponse>},
    {"DiffRequest", SchemaOf<DiffCall>},
    {"DiffPage", SchemaOf<DiffReply>},
    {"KeepRule", SchemaOf<KeepRule>},
    {"KeptPrefixes", SchemaOf<KeptPrefixes>},
    {"PurgeRequest", SchemaOf<PurgeRequest>},
    {"PurgeResponse", SchemaOf<PurgeResponse>},
    {"Limits", SchemaOf<node::Limits>},
    {"LimitChange", SchemaOf<node::LimitChange>},
    {"UsageRequest", NoFields},  // see UsageReport::kQuickRequest
    {"UsageReport", SchemaOf<node::UsageReport>},
    {"Erasure", SchemaOf<EraseCall>},
    {"Base", SchemaOf<node::BaseCall>},
    {"PromoteRequest", SchemaOf<node::PromoteRequest>},
    {"PromoteResponse", SchemaOf<node::PromoteResponse>},
};

constexpr wire::Flags kLoggedName = kNoKey | wire::kAudited;

constexpr std::pair<std::string_view, wire::Flags> kEtcdStrings[] = {
    // Keys
    {"mvccpb.KeyValue.key", kKey},
    {"mvccpb.KeyValue.value", kNoKey},
    {"etcdserverpb.RangeRequest.key", kKey},
    {"etcdserverpb.RangeRequest.range_end", kRangeEnd},
    {"etcdserverpb.PutRequest.key", kKey},
    {"etcdserverpb.PutRequest.value", kNoKey},
    {"etcdserverpb.PutRequest.strata_by", kNoKey},
    {"etcdserverpb.DeleteRangeRequest.key", kKey},
    {"etcdserverpb.DeleteRangeRequest.range_end", kRangeEnd},
    {"etcdserverpb.DeleteRangeRequest.strata_by", kNoKey},
    {"etcdserverpb.Compare.key", kKey},
    {"etcdserverpb.Compare.range_end", kRangeEnd},
    {"etcdserverpb.Compare.value", kNoKey},
    {"etcdserverpb.TxnRequest.strata_by", kNoKey},
    // Watches and leases
    {"etcdserverpb.WatchCreateRequest.key", kKey},
    {"etcdserverpb.WatchCreateRequest.range_end", kRangeEnd},
    {"etcdserverpb.WatchResponse.cancel_reason", kNoKey},
    {"etcdserverpb.LeaseGrantResponse.error", kNoKey},
    {"etcdserverpb.LeaseRevokeRequest.strata_by", kNoKey},
    {"etcdserverpb.LeaseTimeToLiveResponse.keys", kKey},
    // Members and maintenance
    {"etcdserverpb.Member.name", kNoKey},
    {"etcdserverpb.Member.peerURLs", kNoKey},
    {"etcdserverpb.Member.clientURLs", kNoKey},
    {"etcdserverpb.MemberAddRequest.peerURLs", kLoggedName},
    {"etcdserverpb.MemberUpdateRequest.peerURLs", kLoggedName},
    {"etcdserverpb.SnapshotResponse.blob", kNoKey},
    {"etcdserverpb.SnapshotResponse.version", kNoKey},
    {"etcdserverpb.DowngradeRequest.version", kLoggedName},
    {"etcdserverpb.DowngradeResponse.version", kNoKey},
    {"etcdserverpb.DowngradeInfo.targetVersion", kNoKey},
    {"etcdserverpb.StatusResponse.version", kNoKey},
    {"etcdserverpb.StatusResponse.errors", kNoKey},
    {"etcdserverpb.StatusResponse.storageVersion", kNoKey},
    {"grpc.health.v1.HealthCheckRequest.service", kNoKey},
    // Users and roles. The key ranges of permissions are not marked as keys,
    // because a proxy does not prepend its namespace to them.
    {"authpb.Permission.key", kLoggedName},
    {"authpb.Permission.range_end", kLoggedName},
    {"etcdserverpb.AuthenticateRequest.name", kLoggedName},
    {"etcdserverpb.AuthenticateRequest.password", kNoKey},
    {"etcdserverpb.AuthenticateResponse.token", kNoKey},
    {"etcdserverpb.AuthUserAddRequest.name", kLoggedName},
    {"etcdserverpb.AuthUserAddRequest.password", kNoKey},
    {"etcdserverpb.AuthUserAddRequest.hashedPassword", kNoKey},
    {"etcdserverpb.AuthUserGetRequest.name", kLoggedName},
    {"etcdserverpb.AuthUserGetResponse.roles", kNoKey},
    {"etcdserverpb.AuthUserListResponse.users", kNoKey},
    {"etcdserverpb.AuthUserDeleteRequest.name", kLoggedName},
    {"etcdserverpb.AuthUserChangePasswordRequest.name", kLoggedName},
    {"etcdserverpb.AuthUserChangePasswordRequest.password", kNoKey},
    {"etcdserverpb.AuthUserChangePasswordRequest.hashedPassword", kNoKey},
    {"etcdserverpb.AuthUserGrantRoleRequest.user", kLoggedName},
    {"etcdserverpb.AuthUserGrantRoleRequest.role", kLoggedName},
    {"etcdserverpb.AuthUserRevokeRoleRequest.name", kLoggedName},
    {"etcdserverpb.AuthUserRevokeRoleRequest.role", kLoggedName},
    {"etcdserverpb.AuthRoleAddRequest.name", kLoggedName},
    {"etcdserverpb.AuthRoleGetRequest.role", kLoggedName},
    {"etcdserverpb.AuthRoleListResponse.roles", kNoKey},
    {"etcdserverpb.AuthRoleDeleteRequest.role", kLoggedName},
    {"etcdserverpb.AuthRoleGrantPermissionRequest.name", kLoggedName},
    {"etcdserverpb.AuthRoleRevokePermissionRequest.role", kLoggedName},
    {"etcdserverpb.AuthRoleRevokePermissionRequest.key", kLoggedName},
    {"etcdserverpb.AuthRoleRevokePermissionRequest.range_end", kLoggedName},
    // The name of a lock or an election is the prefix of its keys.
    {"v3lockpb.LockRequest.name", kKey},
    {"v3lockpb.LockResponse.key", kKey},
    {"v3lockpb.UnlockRequest.key", kKey},
    {"v3electionpb.CampaignRequest.name", kKey},
    {"v3electionpb.CampaignRequest.value", kNoKey},
    {"v3electionpb.LeaderKey.name", kKey},
    {"v3electionpb.LeaderKey.key", kKey},
    {"v3electionpb.LeaderRequest.name", kKey},
    {"v3electionpb.ProclaimRequest.value", kNoKey},
};

// Builds a hash map from a table's rows. The map is never freed, so that other
// threads can still use it while the process exits.
template <typename Value, size_t kSize>
const auto* NewIndex(const std::pair<std::string_view, Value> (&rows)[kSize]) {
  return new std::unordered_map<std::string_view, Value>(std::begin(rows),
                                                         std::end(rows));
}

}  // namespace

std::optional<wire::Schema> FindSchema(std::string_view message) {
  static const auto* const kIndex = NewIndex(kOwnMessages);
  const auto found = kIndex->find(message);
  if (found == kIndex->end()) return std::nullopt;
  return found->second();
}

const google::protobuf::MethodDescriptor* FindEtcdMethod(
    const MethodInfo& method) {
  const std::string_view path =
      method.messages.same_as.empty() ? method.path : method.messages.same_as;
  if (path.empty() || !method.messages.request.empty()) return nullptr;
  std::string name(path.substr(1));
  std::ranges::replace(name, '/', '.');
  // Go through a message type, so that its file is linked and in the pool.
  const auto* const pool =
      etcdserverpb::TxnRequest::descriptor()->file()->pool();
  return pool->FindMethodByName(name);
}

wire::Flags FlagsOfEtcdString(std::string_view field) {
  static const auto* const kIndex = NewIndex(kEtcdStrings);
  const auto found = kIndex->find(field);
  return found == kIndex->end() ? 0 : found->second;
}

bool IsAudited(const MethodInfo& method, wire::Flags field) {
  if ((field & kKey) != 0) return !method.Has(kIgnoresRange);
  if ((field & kRangeEnd) != 0) {
    return !method.Has(kIgnoresRange | kIgnoresRangeEnd);
  }
  return (field & wire::kAudited) != 0;
}

}  // namespace strata::rpc
