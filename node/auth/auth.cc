#include "node/auth/auth.h"

#include <utility>
#include <vector>

#include "base/random.h"
#include "node/auth/jwt_tokens.h"
#include "node/auth/simple_tokens.h"
#include "node/common/errors.h"

namespace strata::node {
namespace {

// The member's own requests run as this user, as in etcd.
constexpr std::string_view kRootUser = "root";

void Name(const Caller& caller, etcdserverpb::InternalRaftRequest* request) {
  request->mutable_header()->set_username(caller.user);
  request->mutable_header()->set_auth_revision(caller.revision);
}

std::vector<Loop*> LoginThreads(const NodeDeps& world) {
  return world.logins.empty() ? std::vector<Loop*>{world.background}
                              : world.logins;
}

SecretSource SecretsOf(const NodeDeps& world) {
  return world.secrets != nullptr ? world.secrets : Random::FillFromSystem;
}

StatusOr<std::unique_ptr<Tokens>> MakeTokens(Level level,
                                             const NodeOptions& options,
                                             const NodeDeps& world) {
  if (options.auth.jwt.has_value()) {
    auto tokens =
        JwtTokens::New(*options.auth.jwt, world.env, world.loop, world.logger);
    if (!tokens.ok()) return tokens.status().WithContext("--auth-token");
    return tokens;
  }
  auto tokens = std::make_unique<SimpleTokens>(level, options.auth.token_ttl,
                                               world.loop, SecretsOf(world));
  if (options.announce) tokens->DateLogins();
  return std::unique_ptr<Tokens>(std::move(tokens));
}

}  // namespace

Status Auth::CheckOptions(const NodeOptions& options, const NodeDeps& world) {
  return MakeTokens(Level::V3_5(), options, world).status();
}

StatusOr<std::unique_ptr<Auth>> Auth::New(Level level,
                                          const NodeOptions& options,
                                          const NodeDeps& world) {
  ASSIGN_OR_RETURN(std::unique_ptr<Tokens> tokens,
                   MakeTokens(level, options, world));
  return std::unique_ptr<Auth>(
      new Auth(level, options.auth, world, std::move(tokens)));
}

Auth::Auth(Level level, const AuthOptions& options, const NodeDeps& world,
           std::unique_ptr<Tokens> tokens)
    : tokens_(std::move(tokens)),
      store_(level, options.bcrypt_cost, tokens_.get(), world.logger),
      logins_(std::make_shared<Logins>(LoginThreads(world), SecretsOf(world),
                                       options.bcrypt_cost)),
      allow_anonymous_member_list_(options.allow_anonymous_member_list),
      clock_(world.loop),
      logger_(world.logger) {}

StatusOr<Caller> Auth::Identify(const Credentials& credentials) const {
  if (!store_.enabled()) return Caller();
  const uint64_t revision = store_.revision();
  if (!credentials.token.empty()) {
    auto caller = tokens_->Find(credentials.token, revision);
    if (!caller) return errors::InvalidAuthToken();
    return *std::move(caller);
  }
  if (credentials.certificate_name.empty()) return Caller();
  return Caller{.user = std::string(credentials.certificate_name),
                .revision = revision};
}

StatusOr<Access> Auth::AccessOf(const Credentials& credentials) const {
  if (!store_.enabled()) return Access();
  ASSIGN_OR_RETURN(const Caller caller, Identify(credentials));
  return store_.AccessOf(caller);
}

Status Auth::CheckUser(const Credentials& credentials) const {
  ASSIGN_OR_RETURN(const Access access, AccessOf(credentials));
  return access.CheckUser();
}

Status Auth::CheckRoot(const Credentials& credentials) const {
  ASSIGN_OR_RETURN(const Access access, AccessOf(credentials));
  return access.CheckRoot();
}

Status Auth::CheckMemberList(const Credentials& credentials) const {
  if (allow_anonymous_member_list_) return Status::Ok();
  Status allowed = CheckUser(credentials);
  if (allowed.ok() || !credentials.token.empty()) return allowed;
  const Time now = clock_->Now();
  Time due = next_hint_;
  if (now >= due &&
      next_hint_.compare_exchange_strong(due, now + std::chrono::minutes(1))) {
    logger_->Warn(
        "refused to list the members for a client that has not logged in; if "
        "the client cannot log in first, as with Patroni 3.0, start all "
        "members with --auth-allow-anonymous-member-list");
  }
  return allowed;
}

Status Auth::CheckUnchanged(const Access& access) const {
  const bool unchanged = access.limited()
                             ? access.caller().revision == store_.revision()
                             : !store_.enabled();
  return unchanged ? Status::Ok() : errors::AuthOldRevision();
}

Status Auth::NameCaller(const Credentials& credentials,
                        etcdserverpb::InternalRaftRequest* request) const {
  if (store_.enabled()) {
    ASSIGN_OR_RETURN(const Caller caller, Identify(credentials));
    if (caller.revision != 0) Name(caller, request);
  }
  if (!credentials.peer_certificate.empty() &&
      request->header().username().empty()) {
    request->mutable_header()->set_certificate_name(
        std::string(credentials.peer_certificate));
  }
  return Status::Ok();
}

void Auth::NameRoot(etcdserverpb::InternalRaftRequest* request) const {
  if (!store_.enabled()) return;
  Name({.user = std::string(kRootUser), .revision = store_.revision()},
       request);
  request->mutable_header()->set_without_login(true);
}

}  // namespace strata::node
