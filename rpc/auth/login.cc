#include "rpc/auth/login.h"

#include <utility>
#include <variant>

#include "node/common/errors.h"
#include "rpc/api/header.h"

namespace strata::rpc {

void Login::Start(node::Node* node, Loop* loop,
                  const etcdserverpb::AuthenticateRequest& request,
                  Reply reply) {
  auto login = std::make_shared<Login>(node, loop, request.name(),
                                       request.password(), std::move(reply));
  // The read index makes every acknowledged password change visible.
  node->ReadIndex([login](const Status& status) {
    if (!status.ok()) return login->reply_(status);
    login->Check();
  });
}

Login::Login(node::Node* node, Loop* loop, std::string name,
             std::string password, Reply reply)
    : node_(node),
      loop_(loop),
      name_(std::move(name)),
      password_(std::move(password)),
      reply_(std::move(reply)) {}

void Login::Check() {
  const auto kept = node_->auth()->store().PasswordOf(name_);
  const bool unknown = kept.status().reason() == Reason::kAuthFailed;
  if (!kept.ok() && !unknown) return reply_(kept.status());
  checked_at_ = unknown ? 0 : kept->revision;
  // An unknown user takes as long to check as a known one.
  node_->auth()->logins()->Check(
      name_, password_, unknown ? "" : kept->hash,
      [self = shared_from_this()](const StatusOr<bool>& right) {
        self->loop_->Post([self, right] { self->Checked(right); });
      });
}

void Login::Checked(const StatusOr<bool>& right) {
  if (!right.ok()) return reply_(right.status());
  if (!*right) return reply_(errors::AuthFailed());
  request_.Clear();
  auto* const authenticate = request_.mutable_authenticate();
  authenticate->set_name(name_);
  authenticate->set_simple_token(node_->auth()->tokens()->NewSecret());
  node_->Propose(&request_, [self = shared_from_this()](
                                const StatusOr<node::ApplyResult>& result) {
    if (!result.ok()) return self->reply_(result.status());
    self->Logged(std::get<node::AuthResult>(*result));
  });
}

void Login::Logged(const node::AuthResult& result) {
  if (result.revision != checked_at_) return Check();
  const StatusOr<std::string> token = node_->auth()->tokens()->Issue(
      request_.authenticate().simple_token(), result.entry,
      {.user = name_, .revision = result.revision});
  if (!token.ok()) return reply_(token.status());
  etcdserverpb::AuthenticateResponse response;
  FillHeader(CurrentHeader(node_), response.mutable_header());
  response.set_token(*token);
  reply_(response.SerializeAsString());
}

}  // namespace strata::rpc
