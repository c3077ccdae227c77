#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>

#include "base/logger.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/store.h"
#include "node/auth/access.h"
#include "node/auth/auth_result.h"
#include "node/auth/tokens.h"
#include "node/proto/auth.pb.h"
#include "node/proto/raft_internal.pb.h"
#include "strata/level.h"

namespace strata::node {

// Users, roles and their permissions: part of the replicated state, stored in
// the auth tables in etcd's format. Changed by the apply thread; read by any.
//
// Each change increments the auth revision. A request that was authorized under
// an older revision is rejected when it is applied, so it cannot use
// permissions that its user lost earlier in the log.
class AuthStore {
 public:
  // The auth revision of a new store.
  static constexpr uint64_t kFirstRevision = 1;

  // Both outlive this object. `bcrypt_cost` is for passwords that members of
  // etcd 3.4 have logged.
  AuthStore(Level level, int bcrypt_cost, Tokens* tokens, Logger* logger)
      : level_(level),
        bcrypt_cost_(bcrypt_cost),
        tokens_(tokens),
        logger_(logger) {}

  // Loads the state from the store. Call before any other method, and whenever
  // the store's content has been replaced.
  Status Restore(const engine::Store& store);

  // Whether the request concerns users or roles, and so is for Apply.
  static bool Takes(const etcdserverpb::InternalRaftRequest& request);
  // REQUIRES: Takes(request), and its caller is authorized
  StatusOr<AuthResult> Apply(const etcdserverpb::InternalRaftRequest& request,
                             LogIndex index, engine::Store* store);

  // --- Any thread ---

  bool enabled() const { return enabled_.load(std::memory_order_acquire); }
  uint64_t revision() const {
    return revision_.load(std::memory_order_acquire);
  }
  // Counts all changes, including those that do not increment the revision.
  uint64_t changes() const { return changes_.load(std::memory_order_acquire); }
  size_t roles() const { return role_count_.load(std::memory_order_relaxed); }
  // Allows everything while auth is off.
  Access AccessOf(const Caller& caller) const;

  struct Password {
    std::string hash;
    uint64_t revision = 0;  // of auth, when it was read
  };
  // Returns the hash that a login is checked against, or AuthNotEnabled,
  // AuthFailed for an unknown user, or NoPasswordUser.
  StatusOr<Password> PasswordOf(const std::string& user) const;

 private:
  Status Enable(engine::Store* store);
  void Disable(engine::Store* store);
  Status AddUser(const etcdserverpb::AuthUserAddRequest& request,
                 engine::Store* store);
  Status DeleteUser(const std::string& name, engine::Store* store);
  Status ChangePassword(
      const etcdserverpb::AuthUserChangePasswordRequest& request,
      engine::Store* store);
  Status GrantRole(const std::string& name, const std::string& role,
                   engine::Store* store);
  Status RevokeRole(const std::string& name, const std::string& role,
                    engine::Store* store);
  Status AddRole(const std::string& name, engine::Store* store);
  Status DeleteRole(const std::string& name, engine::Store* store);
  Status GrantPermission(
      const etcdserverpb::AuthRoleGrantPermissionRequest& request,
      engine::Store* store);
  Status RevokePermission(
      const etcdserverpb::AuthRoleRevokePermissionRequest& request,
      engine::Store* store);
  Status Dispatch(const etcdserverpb::InternalRaftRequest& request,
                  engine::Store* store);
  // Read-only requests.
  Status Login(const etcdserverpb::InternalAuthenticateRequest& request) const;
  Status TellUser(const std::string& name, AuthResult* result) const;
  Status TellRole(const std::string& name, AuthResult* result) const;
  StatusOr<bool> Answer(const etcdserverpb::InternalRaftRequest& request,
                        AuthResult* result) const;

  StatusOr<std::string> HashToKeep(const std::string& password,
                                   const std::string& hashed) const;
  void PutUser(const authpb::User& user, engine::Store* store);
  void PutRole(const authpb::Role& role, engine::Store* store);
  // Increments the auth revision for a change.
  void Commit(engine::Store* store);
  // Rebuild the account of a user, or of all users that have the role.
  void Refresh(const std::string& user);
  void RefreshThoseOf(const std::string& role);
  std::shared_ptr<const Account> MakeAccount(const authpb::User& user) const;
  std::shared_ptr<const Account> Find(const std::string& user) const;

  const Level level_;
  const int bcrypt_cost_;
  Tokens* const tokens_;
  Logger* const logger_;

  std::atomic<bool> enabled_ = false;
  std::atomic<uint64_t> revision_ = kFirstRevision;
  std::atomic<uint64_t> changes_ = 0;
  std::atomic<size_t> role_count_ = 0;

  // Bound to the apply thread.
  std::map<std::string, authpb::User> users_;
  std::map<std::string, authpb::Role> roles_;

  // The users, for readers.
  mutable Mutex mutex_;
  std::unordered_map<std::string, std::shared_ptr<const Account>> accounts_
      GUARDED_BY(mutex_);
};

}  // namespace strata::node
