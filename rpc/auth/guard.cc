#include "rpc/auth/guard.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "rpc/auth/await_token.h"
#include "server/errors.h"

namespace strata::rpc {
namespace {

// A learner rejects most methods, because clients would treat it as a voter. It
// serves reads of keys only if the request is serializable.
bool LearnersServe(std::string_view path) {
  return path == "/etcdserverpb.KV/Range" || path == "/strata.KV/Diff" ||
         path == "/strata.KV/GetWithDeadline" ||
         path.starts_with("/strata.History/") ||
         path == "/etcdserverpb.Maintenance/Status" ||
         path == "/etcdserverpb.Maintenance/Snapshot";
}

void RefuseAsLearner(const server::Node* node, UnaryMethod* method) {
  if (LearnersServe(method->path)) return;
  method->call = [node, call = std::move(method->call)](
                     const server::Credentials& credentials,
                     std::string_view request, google::protobuf::Arena* arena,
                     Reply reply) {
    if (node->is_learner()) return reply(errors::NotSupportedForLearner());
    call(credentials, request, arena, std::move(reply));
  };
}

void RefuseAsLearner(const server::Node* node, StreamMethod* method) {
  if (LearnersServe(method->path)) return;
  method->open = [node, begin = std::move(method->open)](
                     const std::shared_ptr<StreamSink>& sink) {
    return node->is_learner()
               ? RefuseCall(errors::NotSupportedForLearner(), sink.get())
               : begin(sink);
  };
}

// The permission that a method requires while auth is on.
enum class Rule {
  kNobody,  // the method is not listed
  kAnyone,
  kUser,
  kMemberList,  // kUser, unless a flag makes it kAnyone
  kRoot,
  kCompactor,  // kRoot, or see IsKubernetesCompactor
  // Checked by the handler, or when the log entry is applied (Access::Check):
  // the verdict depends on the request, or must follow the order of the log.
  kCheckedLater,
};

struct MethodRule {
  std::string_view path;
  Rule rule;
};

constexpr MethodRule kRules[] = {
    {"/etcdserverpb.KV/Range", Rule::kCheckedLater},
    {"/etcdserverpb.KV/RangeStream", Rule::kCheckedLater},
    {"/etcdserverpb.KV/Put", Rule::kCheckedLater},
    {"/etcdserverpb.KV/DeleteRange", Rule::kCheckedLater},
    {"/etcdserverpb.KV/Txn", Rule::kCheckedLater},
    {"/etcdserverpb.KV/Compact", Rule::kCompactor},
    {"/strata.KV/Diff", Rule::kCheckedLater},
    {"/strata.KV/Put", Rule::kCheckedLater},
    {"/strata.KV/Txn", Rule::kCheckedLater},
    {"/strata.KV/GetWithDeadline", Rule::kCheckedLater},
    {"/strata.History/RevisionAt", Rule::kUser},
    {"/strata.History/KeyHistory", Rule::kCheckedLater},
    {"/strata.History/Changes", Rule::kCheckedLater},
    {"/strata.History/PurgedRevision", Rule::kUser},
    {"/strata.History/Gaps", Rule::kCheckedLater},
    {"/strata.History/Range", Rule::kCheckedLater},
    {"/strata.Keep/SetRule", Rule::kRoot},
    {"/strata.Keep/RemoveRule", Rule::kRoot},
    {"/strata.Keep/ListRules", Rule::kRoot},
    {"/strata.Keep/Purge", Rule::kRoot},
    {"/etcdserverpb.Watch/Watch", Rule::kCheckedLater},
    {"/etcdserverpb.Lease/LeaseGrant", Rule::kUser},
    {"/etcdserverpb.Lease/LeaseRevoke", Rule::kUser},
    {"/etcdserverpb.Lease/LeaseKeepAlive", Rule::kCheckedLater},
    {"/etcdserverpb.Lease/LeaseTimeToLive", Rule::kUser},
    {"/etcdserverpb.Lease/LeaseLeases", Rule::kUser},
    {"/etcdserverpb.Cluster/MemberList", Rule::kMemberList},
    {"/etcdserverpb.Cluster/MemberAdd", Rule::kRoot},
    {"/etcdserverpb.Cluster/MemberRemove", Rule::kRoot},
    {"/etcdserverpb.Cluster/MemberUpdate", Rule::kRoot},
    {"/etcdserverpb.Cluster/MemberPromote", Rule::kRoot},
    {"/etcdserverpb.Maintenance/Status", Rule::kUser},
    {"/etcdserverpb.Maintenance/Alarm", Rule::kCheckedLater},
    {"/etcdserverpb.Maintenance/Defragment", Rule::kRoot},
    {"/etcdserverpb.Maintenance/Hash", Rule::kRoot},
    {"/etcdserverpb.Maintenance/HashKV", Rule::kRoot},
    {"/etcdserverpb.Maintenance/Snapshot", Rule::kRoot},
    {"/etcdserverpb.Maintenance/MoveLeader", Rule::kRoot},
    {"/etcdserverpb.Maintenance/Downgrade", Rule::kRoot},
    {"/etcdserverpb.Auth/Authenticate", Rule::kAnyone},
    {"/etcdserverpb.Auth/AuthStatus", Rule::kRoot},
    {"/etcdserverpb.Auth/AuthEnable", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/AuthDisable", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/UserAdd", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/UserGet", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/UserList", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/UserDelete", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/UserChangePassword", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/UserGrantRole", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/UserRevokeRole", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/RoleAdd", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/RoleGet", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/RoleList", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/RoleDelete", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/RoleGrantPermission", Rule::kCheckedLater},
    {"/etcdserverpb.Auth/RoleRevokePermission", Rule::kCheckedLater},
    {"/v3lockpb.Lock/Lock", Rule::kCheckedLater},
    {"/v3lockpb.Lock/Unlock", Rule::kCheckedLater},
    {"/v3electionpb.Election/Campaign", Rule::kCheckedLater},
    {"/v3electionpb.Election/Proclaim", Rule::kCheckedLater},
    {"/v3electionpb.Election/Leader", Rule::kCheckedLater},
    {"/v3electionpb.Election/Observe", Rule::kCheckedLater},
    {"/v3electionpb.Election/Resign", Rule::kCheckedLater},
    {"/grpc.health.v1.Health/Check", Rule::kAnyone},
    {"/grpc.health.v1.Health/Watch", Rule::kAnyone},
};

Rule RuleOf(std::string_view path, Level level) {
  if (path == "/etcdserverpb.Auth/AuthStatus" && level.TellsAuthStatusToAll()) {
    return Rule::kAnyone;
  }
  const auto* const found = std::ranges::find(kRules, path, &MethodRule::path);
  return found == std::end(kRules) ? Rule::kNobody : found->rule;
}

// Up to 3.5, etcd returns its auth package's error from these four methods
// without converting it.
bool HasLegacyErrors(std::string_view path, Level level) {
  return level.RefusesMaintenanceInOldWords() &&
         (path.ends_with("/Defragment") || path.ends_with("/Snapshot") ||
          path.ends_with("/Hash") || path.ends_with("/HashKV"));
}

Status LegacyError(const Status& refusal) {
  const std::string_view text(refusal.message());
  return Status(Code::kUnknown,
                "auth" + std::string(text.substr(text.find(':'))),
                refusal.reason());
}

// API servers take turns to compact by writing this key, outside their prefix.
// Only a grant of that single key shows that the user is meant to be one; a
// range that happens to contain it does not.
bool IsKubernetesCompactor(const StatusOr<server::Access>& access) {
  const std::string key = "compact_rev_key";
  const std::string next = key + '\0';
  return access.ok() && access->CheckWrite({.key = key}).ok() &&
         !access->CheckWrite({.key = next}).ok();
}

class CallerCheck {
 public:
  CallerCheck(server::Node* node, const std::string& path)
      : node_(node),
        path_(path),
        rule_(RuleOf(path, node->level())),
        legacy_errors_(HasLegacyErrors(path, node->level())) {}

  bool needed() const {
    return rule_ != Rule::kAnyone && rule_ != Rule::kCheckedLater;
  }

  // REQUIRES: needed()
  Status Run(const server::Credentials& credentials) const {
    if (rule_ == Rule::kNobody) {
      return Status(Code::kPermissionDenied,
                    "etcdserver: permission denied: the server has no access "
                    "rule for " +
                        path_);
    }
    if (rule_ == Rule::kMemberList) {
      return node_->auth()->CheckMemberList(credentials);
    }
    if (rule_ == Rule::kCompactor &&
        IsKubernetesCompactor(node_->auth()->AccessOf(credentials))) {
      return Status::Ok();
    }
    Status allowed = rule_ == Rule::kUser
                         ? node_->auth()->CheckUser(credentials)
                         : node_->auth()->CheckRoot(credentials);
    return allowed.ok() || !legacy_errors_ ? allowed : LegacyError(allowed);
  }

 private:
  server::Node* node_;
  std::string path_;
  Rule rule_;
  bool legacy_errors_;
};

void RequireAuth(server::Node* node, UnaryMethod* method) {
  const CallerCheck check(node, method->path);
  if (!check.needed()) return;
  method->call = [check, call = std::move(method->call)](
                     const server::Credentials& credentials,
                     std::string_view request, google::protobuf::Arena* arena,
                     Reply reply) {
    Status allowed = check.Run(credentials);
    if (!allowed.ok()) return reply(std::move(allowed));
    call(credentials, request, arena, std::move(reply));
  };
}

void RequireAuth(server::Node* node, StreamMethod* method) {
  const CallerCheck check(node, method->path);
  if (!check.needed()) return;
  method->open = [check, begin = std::move(method->open)](
                     const std::shared_ptr<StreamSink>& sink)
      -> std::shared_ptr<StreamHandler> {
    const Status allowed = check.Run(sink->credentials());
    return allowed.ok() ? begin(sink) : RefuseCall(allowed, sink.get());
  };
}

// The last wrapper runs first.
template <typename Method>
void GuardEach(server::Node* node, std::vector<Method>* methods) {
  for (Method& method : *methods) {
    RequireAuth(node, &method);
    AwaitToken(node, &method);
    RefuseAsLearner(node, &method);
  }
}

}  // namespace

void Guard(server::Node* node, std::vector<UnaryMethod>* methods) {
  GuardEach(node, methods);
}

void Guard(server::Node* node, std::vector<StreamMethod>* methods) {
  GuardEach(node, methods);
}

}  // namespace strata::rpc
