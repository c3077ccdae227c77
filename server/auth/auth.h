#ifndef STRATA_SERVER_AUTH_AUTH_H_
#define STRATA_SERVER_AUTH_AUTH_H_

#include <atomic>
#include <memory>
#include <string>

#include "base/status.h"
#include "base/types.h"
#include "proto/raft_internal.pb.h"
#include "server/auth/access.h"
#include "server/auth/auth_store.h"
#include "server/auth/credentials.h"
#include "server/auth/logins.h"
#include "server/auth/tokens.h"
#include "server/options.h"
#include "strata/level.h"

namespace strata::server {

// Who may do what, as the services of a member ask it. Thread-safe.
class Auth {
 public:
  // The error names the option that is wrong.
  static Status CheckOptions(const NodeOptions& options, const NodeDeps& world);
  // REQUIRES: CheckOptions is OK, but for files that have changed since
  static StatusOr<std::unique_ptr<Auth>> New(Level level,
                                             const NodeOptions& options,
                                             const NodeDeps& world);

  // The replicated part; changed by the apply thread alone.
  AuthStore* mutable_store() { return &store_; }
  const AuthStore& store() const { return store_; }
  Logins* logins() { return logins_.get(); }
  Tokens* tokens() { return tokens_.get(); }

  // Who calls: nobody if the call does not say it, or while auth is off.
  // InvalidAuthToken if it says so with a token of nobody's.
  StatusOr<Caller> Identify(const Credentials& credentials) const;
  // The same caller, and what that one may do.
  StatusOr<Access> AccessOf(const Credentials& credentials) const;
  // Whether somebody calls, or somebody with the role "root".
  Status CheckUser(const Credentials& credentials) const;
  Status CheckRoot(const Credentials& credentials) const;
  // Like CheckUser, unless the options open the member list to all. Logs a
  // hint, at most once a minute, when it refuses an anonymous caller.
  Status CheckMemberList(const Credentials& credentials) const;
  // After something has been read for `access`: AuthOldRevision if users or
  // roles have changed meanwhile.
  Status CheckUnchanged(const Access& access) const;
  // Names the caller in a request that goes through the log, where it is
  // checked again.
  Status NameCaller(const Credentials& credentials,
                    etcdserverpb::InternalRaftRequest* request) const;
  // For what the member itself asks.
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

}  // namespace strata::server

#endif  // STRATA_SERVER_AUTH_AUTH_H_
