#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "base/status.h"
#include "base/types.h"
#include "node/auth/access.h"
#include "node/auth/auth_store.h"
#include "node/auth/credentials.h"
#include "node/auth/logins.h"
#include "node/auth/tokens.h"
#include "node/common/options.h"
#include "node/proto/raft_internal.pb.h"
#include "strata/level.h"

namespace strata::node {

// Authentication and authorization for a member's services. Thread-safe.
class Auth {
 public:
  // The error names the option that is wrong.
  static Status CheckOptions(const NodeOptions& options, const NodeDeps& world);
  // REQUIRES: CheckOptions is OK, except for files that have changed since
  static StatusOr<std::unique_ptr<Auth>> New(Level level,
                                             const NodeOptions& options,
                                             const NodeDeps& world);

  // The replicated part; only the apply thread changes it.
  AuthStore* mutable_store() { return &store_; }
  const AuthStore& store() const { return store_; }
  Logins* logins() { return logins_.get(); }
  Tokens* tokens() { return tokens_.get(); }

  // Returns the caller: anonymous if the call has no credentials, or while auth
  // is off. InvalidAuthToken for an unknown token.
  StatusOr<Caller> Identify(const Credentials& credentials) const;
  // Like Identify, but also returns the caller's permissions.
  StatusOr<Access> AccessOf(const Credentials& credentials) const;
  // Check that the caller is authenticated, or has the role "root".
  Status CheckUser(const Credentials& credentials) const;
  Status CheckRoot(const Credentials& credentials) const;
  // Like CheckUser, unless the options open the member list to all. Logs a
  // hint, at most once a minute, when it refuses an anonymous caller.
  Status CheckMemberList(const Credentials& credentials) const;
  // Call after reading data for `access`. Returns AuthOldRevision if users or
  // roles have changed since it was created.
  Status CheckUnchanged(const Access& access) const;
  // Names the caller in a request that goes through the log, where it is
  // checked again.
  Status NameCaller(const Credentials& credentials,
                    etcdserverpb::InternalRaftRequest* request) const;
  // Names root as the caller, for the member's own requests.
  void NameRoot(etcdserverpb::InternalRaftRequest* request) const;

  // Whether this member will know the token when it has applied more than
  // `applied`.
  bool IsAhead(const Credentials& credentials, LogIndex applied) const {
    return !credentials.token.empty() &&
           tokens_->IsAhead(credentials.token, applied);
  }

 private:
  Auth(Level level, const AuthOptions& options, const NodeDeps& world,
       std::unique_ptr<Tokens> tokens);

  const std::unique_ptr<Tokens> tokens_;
  AuthStore store_;
  const std::shared_ptr<Logins> logins_;
  const bool allow_anonymous_member_list_;
  const Loop* const clock_;
  Logger* const logger_;
  mutable std::atomic<Time> next_hint_ = Time::min();
};

}  // namespace strata::node
