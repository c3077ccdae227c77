#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "node/node.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/unary.h"
#include "rpc/auth/failed_logins.h"

namespace strata::rpc {

// The Auth service: users, roles and logins. Thread-safe.
//
// All requests go through the log, and are applied by node/auth/auth_store.h.
// Passwords are hashed here first, so they never enter the log.
class AuthService {
 public:
  static constexpr size_t kMaxNameBytes = 1024;
  static constexpr size_t kMaxRoles = 10'000;

  // `loop`: see Login.
  AuthService(node::Node* node, Loop* loop, Logger* logger)
      : node_(node),
        loop_(loop),
        failed_(std::make_shared<FailedLogins>(loop, logger)) {}

  std::vector<UnaryMethod> Methods();

  void Authenticate(etcdserverpb::AuthenticateRequest* request, Reply reply);
  void UserAdd(const node::Credentials& credentials,
               etcdserverpb::AuthUserAddRequest* request, Reply reply);
  void UserChangePassword(const node::Credentials& credentials,
                          etcdserverpb::AuthUserChangePasswordRequest* request,
                          Reply reply);
  void RoleAdd(const node::Credentials& credentials,
               etcdserverpb::AuthRoleAddRequest* request, Reply reply);

 private:
  // Replaces the request's password with its hash, then runs `next` on loop_.
  template <typename Request, typename Next>
  void HashPasswordOf(Request* request, Next next, Reply reply);

  node::Node* const node_;
  Loop* const loop_;
  // Shared with the logins in progress, which may outlive the service.
  const std::shared_ptr<FailedLogins> failed_;
};

}  // namespace strata::rpc
