#include "rpc/auth/guard.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "node/common/errors.h"
#include "rpc/api/method_table.h"
#include "rpc/auth/await_token.h"

namespace strata::rpc {
namespace {

void RefuseAsLearner(const node::Node* node, UnaryMethod* method) {
  if (DescribeMethod(method->path).Has(kOnLearner)) return;
  method->call = [node, call = std::move(method->call)](
                     const node::Credentials& credentials,
                     std::string_view request, google::protobuf::Arena* arena,
                     Reply reply) {
    if (node->is_learner()) return reply(errors::NotSupportedForLearner());
    call(credentials, request, arena, std::move(reply));
  };
}

void RefuseAsLearner(const node::Node* node, StreamMethod* method) {
  if (DescribeMethod(method->path).Has(kOnLearner)) return;
  method->open = [node, begin = std::move(method->open)](
                     const std::shared_ptr<StreamSink>& sink) {
    return node->is_learner()
               ? RefuseCall(errors::NotSupportedForLearner(), sink.get())
               : begin(sink);
  };
}

Permission PermissionOf(std::string_view path, Level level) {
  const Permission permission = DescribeMethod(path).permission;
  if (permission != Permission::kAuthStatus) return permission;
  return level.TellsAuthStatusToAll() ? Permission::kAnyone : Permission::kRoot;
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
bool IsKubernetesCompactor(const StatusOr<node::Access>& access) {
  const std::string key = "compact_rev_key";
  const std::string next = key + '\0';
  return access.ok() && access->CheckWrite({.key = key}).ok() &&
         !access->CheckWrite({.key = next}).ok();
}

class CallerCheck {
 public:
  CallerCheck(node::Node* node, const std::string& path)
      : node_(node),
        path_(path),
        permission_(PermissionOf(path, node->level())),
        legacy_errors_(DescribeMethod(path).Has(kLegacyErrors) &&
                       node->level().RefusesMaintenanceInOldWords()) {}

  bool needed() const {
    return permission_ != Permission::kAnyone &&
           permission_ != Permission::kCheckedLater;
  }

  // REQUIRES: needed()
  Status Run(const node::Credentials& credentials) const {
    if (permission_ == Permission::kUnguarded) {
      return Status(Code::kPermissionDenied,
                    Format("etcdserver: permission denied: the server has no "
                           "access rule for {}",
                           path_));
    }
    if (permission_ == Permission::kMemberList) {
      return node_->auth()->CheckMemberList(credentials);
    }
    if (permission_ == Permission::kCompactor &&
        IsKubernetesCompactor(node_->auth()->AccessOf(credentials))) {
      return Status::Ok();
    }
    Status allowed = permission_ == Permission::kUser
                         ? node_->auth()->CheckUser(credentials)
                         : node_->auth()->CheckRoot(credentials);
    return allowed.ok() || !legacy_errors_ ? allowed : LegacyError(allowed);
  }

 private:
  node::Node* node_;
  std::string path_;
  Permission permission_;
  bool legacy_errors_;
};

void RequireAuth(node::Node* node, UnaryMethod* method) {
  const CallerCheck check(node, method->path);
  if (!check.needed()) return;
  method->call = [check, call = std::move(method->call)](
                     const node::Credentials& credentials,
                     std::string_view request, google::protobuf::Arena* arena,
                     Reply reply) {
    Status allowed = check.Run(credentials);
    if (!allowed.ok()) return reply(std::move(allowed));
    call(credentials, request, arena, std::move(reply));
  };
}

void RequireAuth(node::Node* node, StreamMethod* method) {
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
void GuardEach(node::Node* node, std::vector<Method>* methods) {
  for (Method& method : *methods) {
    RequireAuth(node, &method);
    AwaitToken(node, &method);
    RefuseAsLearner(node, &method);
  }
}

}  // namespace

void Guard(node::Node* node, std::vector<UnaryMethod>* methods) {
  GuardEach(node, methods);
}

void Guard(node::Node* node, std::vector<StreamMethod>* methods) {
  GuardEach(node, methods);
}

}  // namespace strata::rpc
