#include "rpc/auth/auth_service.h"

#include <memory>
#include <utility>

#include "base/base64.h"
#include "base/format.h"
#include "node/auth/logins.h"
#include "node/common/errors.h"
#include "rpc/api/propose.h"
#include "rpc/auth/login.h"

namespace strata::rpc {
namespace {

using etcdserverpb::InternalRaftRequest;

// Fills in the fields of a response other than its header.
template <typename Response>
void Fill(const node::AuthResult&, Response*) {}
void Fill(const node::AuthResult& result,
          etcdserverpb::AuthStatusResponse* response) {
  response->set_enabled(result.enabled);
  response->set_authrevision(result.revision);
}
void Fill(const node::AuthResult& result,
          etcdserverpb::AuthUserGetResponse* response) {
  for (const std::string& name : result.names) response->add_roles(name);
}
void Fill(const node::AuthResult& result,
          etcdserverpb::AuthUserListResponse* response) {
  for (const std::string& name : result.names) response->add_users(name);
}
void Fill(const node::AuthResult& result,
          etcdserverpb::AuthRoleListResponse* response) {
  for (const std::string& name : result.names) response->add_roles(name);
}
void Fill(const node::AuthResult& result,
          etcdserverpb::AuthRoleGetResponse* response) {
  for (const authpb::Permission& each : result.permissions) {
    *response->add_perm() = each;
  }
}

// Sends the request, which `set` puts into the entry, through the log.
template <typename Response, typename Request>
void ProposeAuth(node::Node* node, const node::Credentials& credentials,
                 void (InternalRaftRequest::*set)(Request*), Request* request,
                 Reply reply) {
  InternalRaftRequest* const proposal = NewRaftRequest(request);
  (proposal->*set)(request);
  Propose<node::AuthResult>(
      node, credentials, proposal,
      [](const ResponseHeader& header, const node::AuthResult& result) {
        Response response;
        FillHeader(header, response.mutable_header());
        Fill(result, &response);
        return response.SerializeAsString();
      },
      std::move(reply));
}

template <typename Response, typename Request>
UnaryMethod MakeLogged(node::Node* node, const std::string& name,
                       void (InternalRaftRequest::*set)(Request*)) {
  return MakeUnaryOf<Request>("/etcdserverpb.Auth/" + name,
                              [node, set](const node::Credentials& credentials,
                                          Request* request, Reply reply) {
                                ProposeAuth<Response>(node, credentials, set,
                                                      request,
                                                      std::move(reply));
                              });
}

Status CheckNewName(const std::string& name) {
  if (name.size() <= AuthService::kMaxNameBytes) return Status::Ok();
  return InvalidArgumentError(
      Format("etcdserver: a user or role name must not exceed {} bytes",
             AuthService::kMaxNameBytes));
}

// At a level at which members hash passwords themselves, others need the
// password: the log has both then, and Strata members use the hash.
bool OthersHash(const node::Node& node) {
  if (!node.level().LogsPasswords()) return false;
  // Only a raft peer can be etcd.
  const snapshot::Membership membership = node.membership();
  return membership.members.size() > 1 &&
         !membership.members.begin()->second.peer_urls.empty();
}

}  // namespace

std::vector<UnaryMethod> AuthService::Methods() {
  using Entry = InternalRaftRequest;
  const std::string auth = "/etcdserverpb.Auth/";
  std::vector<UnaryMethod> methods = {
      MakeUnary(auth + "Authenticate", this, &AuthService::Authenticate),
      MakeUnary(auth + "UserAdd", this, &AuthService::UserAdd),
      MakeUnary(auth + "UserChangePassword", this,
                &AuthService::UserChangePassword),
      MakeUnary(auth + "RoleAdd", this, &AuthService::RoleAdd),
      MakeLogged<etcdserverpb::AuthEnableResponse>(
          node_, "AuthEnable", &Entry::unsafe_arena_set_allocated_auth_enable),
      MakeLogged<etcdserverpb::AuthDisableResponse>(
          node_, "AuthDisable",
          &Entry::unsafe_arena_set_allocated_auth_disable),
      MakeLogged<etcdserverpb::AuthUserGetResponse>(
          node_, "UserGet", &Entry::unsafe_arena_set_allocated_auth_user_get),
      MakeLogged<etcdserverpb::AuthUserListResponse>(
          node_, "UserList", &Entry::unsafe_arena_set_allocated_auth_user_list),
      MakeLogged<etcdserverpb::AuthUserDeleteResponse>(
          node_, "UserDelete",
          &Entry::unsafe_arena_set_allocated_auth_user_delete),
      MakeLogged<etcdserverpb::AuthUserGrantRoleResponse>(
          node_, "UserGrantRole",
          &Entry::unsafe_arena_set_allocated_auth_user_grant_role),
      MakeLogged<etcdserverpb::AuthUserRevokeRoleResponse>(
          node_, "UserRevokeRole",
          &Entry::unsafe_arena_set_allocated_auth_user_revoke_role),
      MakeLogged<etcdserverpb::AuthRoleGetResponse>(
          node_, "RoleGet", &Entry::unsafe_arena_set_allocated_auth_role_get),
      MakeLogged<etcdserverpb::AuthRoleListResponse>(
          node_, "RoleList", &Entry::unsafe_arena_set_allocated_auth_role_list),
      MakeLogged<etcdserverpb::AuthRoleDeleteResponse>(
          node_, "RoleDelete",
          &Entry::unsafe_arena_set_allocated_auth_role_delete),
      MakeLogged<etcdserverpb::AuthRoleGrantPermissionResponse>(
          node_, "RoleGrantPermission",
          &Entry::unsafe_arena_set_allocated_auth_role_grant_permission),
      MakeLogged<etcdserverpb::AuthRoleRevokePermissionResponse>(
          node_, "RoleRevokePermission",
          &Entry::unsafe_arena_set_allocated_auth_role_revoke_permission)};
  if (node_->level().ServesAuthStatus()) {
    methods.push_back(MakeLogged<etcdserverpb::AuthStatusResponse>(
        node_, "AuthStatus", &Entry::unsafe_arena_set_allocated_auth_status));
  }
  return methods;
}

void AuthService::Authenticate(etcdserverpb::AuthenticateRequest* request,
                               Reply reply) {
  Login::Start(node_, loop_, *request,
               [failed = failed_, user = request->name(),
                reply = std::move(reply)](StatusOr<std::string> response) {
                 if (response.status().reason() == Reason::kAuthFailed)
                   failed->Add(user);
                 reply(std::move(response));
               });
}

template <typename Request, typename Next>
void AuthService::HashPasswordOf(Request* request, Next next, Reply reply) {
  const bool others_need_it = OthersHash(*node_);
  node_->auth()->logins()->Hash(
      request->name(), request->password(),
      [loop = loop_, request, next, others_need_it,
       reply = std::move(reply)](const StatusOr<std::string>& hash) {
        loop->Post([=] {
          if (!hash.ok()) return reply(hash.status());
          request->set_hashedpassword(EncodeBase64(*hash));
          if (!others_need_it) request->clear_password();
          next(reply);
        });
      });
}

// Who may not add users does not have passwords hashed either.
void AuthService::UserAdd(const node::Credentials& credentials,
                          etcdserverpb::AuthUserAddRequest* request,
                          Reply reply) {
  Status allowed = node_->auth()->CheckRoot(credentials);
  if (allowed.ok()) allowed = CheckNewName(request->name());
  if (!allowed.ok()) return reply(std::move(allowed));
  const auto propose = [node = node_, credentials, request](Reply to) {
    ProposeAuth<etcdserverpb::AuthUserAddResponse>(
        node, credentials,
        &InternalRaftRequest::unsafe_arena_set_allocated_auth_user_add, request,
        std::move(to));
  };
  const bool has_hash =
      request->password().empty() && !request->hashedpassword().empty();
  if (has_hash && OthersHash(*node_)) {
    return reply(InvalidArgumentError(
        "etcdserver: etcd 3.4 members do not accept a hashed password"));
  }
  if (request->options().no_password() || has_hash) {
    return propose(std::move(reply));
  }
  HashPasswordOf(request, propose, std::move(reply));
}

void AuthService::UserChangePassword(
    const node::Credentials& credentials,
    etcdserverpb::AuthUserChangePasswordRequest* request, Reply reply) {
  Status allowed = node_->auth()->CheckRoot(credentials);
  if (!allowed.ok()) return reply(std::move(allowed));
  const auto propose = [node = node_, credentials, request](Reply to) {
    ProposeAuth<etcdserverpb::AuthUserChangePasswordResponse>(
        node, credentials,
        &InternalRaftRequest::
            unsafe_arena_set_allocated_auth_user_change_password,
        request, std::move(to));
  };
  if (request->password().empty()) return propose(std::move(reply));
  HashPasswordOf(request, propose, std::move(reply));
}

void AuthService::RoleAdd(const node::Credentials& credentials,
                          etcdserverpb::AuthRoleAddRequest* request,
                          Reply reply) {
  Status named = CheckNewName(request->name());
  if (!named.ok()) return reply(std::move(named));
  if (node_->auth()->store().roles() >= kMaxRoles) {
    return reply(ResourceExhaustedError(
        Format("etcdserver: the limit of {} roles is reached", kMaxRoles)));
  }
  ProposeAuth<etcdserverpb::AuthRoleAddResponse>(
      node_, credentials,
      &InternalRaftRequest::unsafe_arena_set_allocated_auth_role_add, request,
      std::move(reply));
}

}  // namespace strata::rpc
