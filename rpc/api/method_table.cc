#include "rpc/api/method_table.h"

#include <algorithm>
#include <iterator>

namespace strata::rpc {
namespace {

// This namespace hides the short names below from the other files that are
// compiled in the same translation unit.
namespace rows {

using enum Permission;
using enum Effect;

constexpr uint32_t kNoTraits = 0;
constexpr uint32_t kWritesKeys =
    kThroughLog | kOfKeys | kProxyCall | kConfined | kOrdered;
constexpr uint32_t kReadsKeys =
    kRetry | kOnLearner | kOfKeys | kProxyCall | kConfined | kKeepsCache;
constexpr std::array<std::string_view, 2> kNoRoutes = {};

// tests/library/proto/tables_test.cc fails for a method of node/proto/ that is
// missing here.
// clang-format off
constexpr MethodInfo kMethodTable[] = {
    {"/etcdserverpb.KV/Range", kCheckedLater, kRead,
     kReadsKeys | kIsRange | kOrdered, {"/v3/kv/range"}},
    {"/etcdserverpb.KV/RangeStream", kCheckedLater, kRead,
     kOfKeys | kIsRange | kProxyStream | kConfined | kKeepsCache},
    {"/etcdserverpb.KV/Put", kCheckedLater, kWrite,
     kWritesKeys | kIsPut, {"/v3/kv/put"}},
    {"/etcdserverpb.KV/DeleteRange", kCheckedLater, kWrite,
     kWritesKeys | kIsDelete, {"/v3/kv/deleterange"}},
    {"/etcdserverpb.KV/Txn", kCheckedLater, kWrite,
     kWritesKeys | kIsTxn, {"/v3/kv/txn"}},
    {"/etcdserverpb.KV/Compact", kCompactor, kAdmin,
     kThroughLog | kVital | kOfKeys | kProxyStream | kKeepsCache,
     {"/v3/kv/compaction"}},
    {"/etcdserverpb.Watch/Watch", kCheckedLater, kRead,
     kIsWatch | kProxyStream | kConfined | kKeepsCache, {"/v3/watch"}},

    {"/etcdserverpb.Lease/LeaseGrant", kUser, kWrite,
     kThroughLog | kGrantsLease | kProxyCall | kConfined | kKeepsCache,
     {"/v3/lease/grant"}},
    {"/etcdserverpb.Lease/LeaseRevoke", kUser, kWrite,
     kThroughLog | kVital | kNamesLease | kProxyCall,
     {"/v3/lease/revoke", "/v3/kv/lease/revoke"}},
    {"/etcdserverpb.Lease/LeaseKeepAlive", kCheckedLater, kRead,
     kVital | kNamesLease | kProxyStream | kConfined | kKeepsCache,
     {"/v3/lease/keepalive"}},
    {"/etcdserverpb.Lease/LeaseTimeToLive", kUser, kRead,
     kRetry | kNamesLease | kProxyCall | kConfined | kKeepsCache,
     {"/v3/lease/timetolive", "/v3/kv/lease/timetolive"}},
    {"/etcdserverpb.Lease/LeaseLeases", kUser, kRead,
     kRetry | kNamesLease | kProxyCall | kKeepsCache,
     {"/v3/lease/leases", "/v3/kv/lease/leases"}},

    {"/etcdserverpb.Cluster/MemberAdd", kRoot, kAdmin,
     kProxyCall | kKeepsCache, {"/v3/cluster/member/add"}},
    {"/etcdserverpb.Cluster/MemberRemove", kRoot, kAdmin,
     kProxyCall | kKeepsCache, {"/v3/cluster/member/remove"}},
    {"/etcdserverpb.Cluster/MemberUpdate", kRoot, kAdmin,
     kProxyCall | kKeepsCache, {"/v3/cluster/member/update"}},
    // MemberList is exempt from limits, because an operator needs the list of
    // members to query their usage.
    {"/etcdserverpb.Cluster/MemberList", kMemberList, kRead,
     kRetry | kExempt | kProxyCall | kConfined | kKeepsCache,
     {"/v3/cluster/member/list"}},
    {"/etcdserverpb.Cluster/MemberPromote", kRoot, kAdmin,
     kProxyCall | kKeepsCache, {"/v3/cluster/member/promote"}},

    {"/etcdserverpb.Maintenance/Alarm", kCheckedLater, kAdmin,
     kProposes | kVital | kIsAlarm | kProxyCall | kKeepsCache,
     {"/v3/maintenance/alarm"}},
    {"/etcdserverpb.Maintenance/Status", kUser, kRead,
     kRetry | kOnLearner | kWhileJoining | kExempt | kProxyCall | kConfined |
     kKeepsCache, {"/v3/maintenance/status"}},
    {"/etcdserverpb.Maintenance/Defragment", kRoot, kAdmin,
     kLegacyErrors | kProxyStream | kKeepsCache,
     {"/v3/maintenance/defragment"}},
    {"/etcdserverpb.Maintenance/Hash", kRoot, kRead,
     kLegacyErrors | kProxyStream | kKeepsCache, {"/v3/maintenance/hash"}},
    {"/etcdserverpb.Maintenance/HashKV", kRoot, kRead,
     kRetry | kLegacyErrors | kNewRoute | kProxyStream | kKeepsCache,
     {"/v3/maintenance/hashkv"}},
    {"/etcdserverpb.Maintenance/Snapshot", kRoot, kAdmin,
     kOnLearner | kLegacyErrors | kProxyStream | kKeepsCache,
     {"/v3/maintenance/snapshot"}},
    {"/etcdserverpb.Maintenance/MoveLeader", kRoot, kAdmin,
     kProxyCall | kKeepsCache, {"/v3/maintenance/transfer-leadership"}},
    {"/etcdserverpb.Maintenance/Downgrade", kRoot, kAdmin,
     kProxyCall | kKeepsCache, {"/v3/maintenance/downgrade"}},

    {"/etcdserverpb.Auth/AuthEnable", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/enable"}},
    {"/etcdserverpb.Auth/AuthDisable", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/disable"}},
    {"/etcdserverpb.Auth/AuthStatus", kAuthStatus, kRead,
     kRetry | kProposes | kProxyCall | kConfined | kKeepsCache,
     {"/v3/auth/status"}},
    // Until a caller has logged in, its calls count against the limits of its
    // host. Authenticate is exempt, so that those limits cannot lock root out.
    {"/etcdserverpb.Auth/Authenticate", kAnyone, kAdmin,
     kRetry | kExempt | kProxyCall | kConfined | kKeepsCache,
     {"/v3/auth/authenticate"}},
    {"/etcdserverpb.Auth/UserAdd", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/user/add"}},
    {"/etcdserverpb.Auth/UserGet", kCheckedLater, kRead,
     kRetry | kProposes | kProxyCall, {"/v3/auth/user/get"}},
    {"/etcdserverpb.Auth/UserList", kCheckedLater, kRead,
     kRetry | kProposes | kProxyCall, {"/v3/auth/user/list"}},
    {"/etcdserverpb.Auth/UserDelete", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/user/delete"}},
    {"/etcdserverpb.Auth/UserChangePassword", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/user/changepw"}},
    {"/etcdserverpb.Auth/UserGrantRole", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/user/grant"}},
    {"/etcdserverpb.Auth/UserRevokeRole", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/user/revoke"}},
    {"/etcdserverpb.Auth/RoleAdd", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/role/add"}},
    {"/etcdserverpb.Auth/RoleGet", kCheckedLater, kRead,
     kRetry | kProposes | kProxyCall, {"/v3/auth/role/get"}},
    {"/etcdserverpb.Auth/RoleList", kCheckedLater, kRead,
     kRetry | kProposes | kProxyCall, {"/v3/auth/role/list"}},
    {"/etcdserverpb.Auth/RoleDelete", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/role/delete"}},
    {"/etcdserverpb.Auth/RoleGrantPermission", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/role/grant"}},
    {"/etcdserverpb.Auth/RoleRevokePermission", kCheckedLater, kAdmin,
     kProposes | kProxyCall, {"/v3/auth/role/revoke"}},

    {"/v3lockpb.Lock/Lock", kCheckedLater, kWrite,
     kProxyStream | kConfined, {"/v3/lock/lock"}},
    {"/v3lockpb.Lock/Unlock", kCheckedLater, kWrite,
     kVital | kProxyCall | kConfined, {"/v3/lock/unlock"}},
    {"/v3electionpb.Election/Campaign", kCheckedLater, kWrite,
     kProxyStream | kConfined, {"/v3/election/campaign"}},
    {"/v3electionpb.Election/Proclaim", kCheckedLater, kWrite,
     kProxyCall | kConfined, {"/v3/election/proclaim"}},
    {"/v3electionpb.Election/Leader", kCheckedLater, kRead,
     kRetry | kProxyCall | kConfined, {"/v3/election/leader"}},
    {"/v3electionpb.Election/Observe", kCheckedLater, kRead,
     kProxyStream | kConfined, {"/v3/election/observe"}},
    {"/v3electionpb.Election/Resign", kCheckedLater, kWrite,
     kVital | kProxyCall | kConfined, {"/v3/election/resign"}},

    {"/grpc.health.v1.Health/Check", kAnyone, kRead,
     kRetry | kWhileJoining | kExempt | kProxyCall | kConfined},
    {"/grpc.health.v1.Health/Watch", kAnyone, kRead,
     kWhileJoining | kExempt | kProxyStream | kConfined | kKeepsCache},

    {"/strata.History/RevisionAt", kUser, kRead,
     kReadsKeys | kIgnoresRange, kNoRoutes, {"HistoryRequest", "TimeBounds"}},
    {"/strata.History/PurgedRevision", kUser, kRead,
     kReadsKeys | kIgnoresRange, kNoRoutes,
     {"HistoryRequest", "PurgedRevisionResponse"}},
    {"/strata.History/KeyHistory", kCheckedLater, kRead,
     kReadsKeys | kIgnoresRangeEnd, kNoRoutes,
     {"HistoryRequest", "HistoryPage"}},
    {"/strata.History/Changes", kCheckedLater, kRead,
     kReadsKeys, kNoRoutes, {"HistoryRequest", "HistoryPage"}},
    {"/strata.History/Range", kCheckedLater, kRead,
     kReadsKeys | kIsRange, kNoRoutes, {"RangeRequest", "RangeResponse"}},
    {"/strata.History/Gaps", kCheckedLater, kRead,
     kReadsKeys, kNoRoutes, {"HistoryRequest", "GapList"}},

    {"/strata.KV/GetWithDeadline", kCheckedLater, kRead,
     kReadsKeys | kOfDeadlines | kIsRange, kNoRoutes,
     {"DeadlineRequest", "DeadlineResponse"}},
    {"/strata.KV/Diff", kCheckedLater, kRead,
     kReadsKeys, kNoRoutes, {"DiffRequest", "DiffPage"}},
    {"/strata.KV/Put", kCheckedLater, kWrite,
     kWritesKeys | kOfDeadlines | kIsPut, kNoRoutes,
     {.same_as = "/etcdserverpb.KV/Put"}},
    {"/strata.KV/Txn", kCheckedLater, kWrite,
     kWritesKeys | kOfDeadlines | kIsTxn, kNoRoutes,
     {.same_as = "/etcdserverpb.KV/Txn"}},

    {"/strata.Keep/SetRule", kRoot, kAdmin,
     kNoTraits, kNoRoutes, {"KeepRule", "Empty"}},
    {"/strata.Keep/RemoveRule", kRoot, kAdmin,
     kNoTraits, kNoRoutes, {"KeepRule", "Empty"}},
    {"/strata.Keep/ListRules", kRoot, kRead,
     kRetry, kNoRoutes, {"Empty", "KeptPrefixes"}},
    {"/strata.Keep/Purge", kRoot, kAdmin,
     kNoTraits, kNoRoutes, {"PurgeRequest", "PurgeResponse"}},

    // server/ serves the remaining methods.
    {"/strata.Tenants/SetLimits", kUnguarded, kAdmin,
     kVital | kIsLimitChange, kNoRoutes, {"LimitChange", "Empty"}},
    {"/strata.Tenants/GetLimits", kUnguarded, kRead,
     kRetry | kVital, kNoRoutes, {"Empty", "Limits"}},
    {"/strata.Tenants/GetUsage", kUnguarded, kRead,
     kRetry | kVital, kNoRoutes, {"UsageRequest", "UsageReport"}},
    {"/strata.Maintenance/Erase", kUnguarded, kAdmin,
     kRetry, kNoRoutes, {"Erasure", "Erasure"}},
    {"/strata.Archive/TakeBase", kUnguarded, kAdmin,
     kRetry, kNoRoutes, {"Base", "Base"}},
    {"/strata.Standby/Promote", kUnguarded, kAdmin,
     kRetry, kNoRoutes, {"PromoteRequest", "PromoteResponse"}},
    // Recover is exempt from limits, so that a host's limits cannot lock root
    // out.
    {"/strata.Cluster/Recover", kUnguarded, kAdmin,
     kExempt | kIsRecovery},
};
// clang-format on

}  // namespace rows

using rows::kMethodTable;

constexpr MethodInfo kUnknownMethod = {};

constexpr auto kMethodsByPath = [] {
  std::array<const MethodInfo*, std::size(kMethodTable)> sorted = {};
  for (size_t i = 0; i < sorted.size(); ++i) sorted[i] = &kMethodTable[i];
  std::sort(sorted.begin(), sorted.end(),
            [](const auto* a, const auto* b) { return a->path < b->path; });
  return sorted;
}();

}  // namespace

std::span<const MethodInfo> AllMethods() { return kMethodTable; }

const MethodInfo& DescribeMethod(std::string_view path) {
  const auto found =
      std::ranges::lower_bound(kMethodsByPath, path, {}, &MethodInfo::path);
  return found != kMethodsByPath.end() && (*found)->path == path
             ? **found
             : kUnknownMethod;
}

}  // namespace strata::rpc
