#include "node/auth/auth_store.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/format.h"
#include "base/random.h"
#include "engine/backend.h"
#include "node/auth/password.h"
#include "node/common/errors.h"

namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;

// The user that must exist while auth is on, and the role with all permissions.
constexpr std::string_view kRoot = "root";

// Keys in the auth table.
constexpr std::string_view kEnabledKey = "authEnabled";
constexpr std::string_view kRevisionKey = "authRevision";

template <typename Record>
Status ReadRecords(const engine::Store& store, engine::Table table,
                   std::map<std::string, Record>* records) {
  records->clear();
  ASSIGN_OR_RETURN(const auto read, store.List(table));
  for (const auto& [key, value] : read) {
    if (!(*records)[key].ParseFromString(value)) {
      return DataLossError(Format(
          "cannot decode a record in the auth tables: {}", Printable(key)));
    }
  }
  return Status::Ok();
}

// A table cannot store a longer key, and etcd members crash on such an entry.
Status CheckName(const std::string& name) {
  return name.size() <= engine::kMaxBackendKeyBytes
             ? Status::Ok()
             : InvalidArgumentError("etcdserver: a name is too long");
}

// Accepts a single key, a non-empty range or an open-ended one.
bool IsValid(const KeyRange& range) {
  return !range.key.empty() &&
         (range.single() || range.open_ended() || range.key < range.end);
}

KeyRange PermittedRange(const authpb::Permission& permission) {
  return {.key = permission.key(), .end = permission.range_end()};
}

bool SortsBefore(const authpb::Permission& a, const authpb::Permission& b) {
  return a.key() < b.key();
}

// False if the user does not have the role.
bool Removes(const std::string& role, authpb::User* user) {
  auto* const roles = user->mutable_roles();
  const auto found = std::ranges::find(*roles, role);
  if (found == roles->end()) return false;
  roles->erase(found);
  return true;
}

}  // namespace

Status AuthStore::Restore(const engine::Store& store) {
  RETURN_IF_ERROR(ReadRecords(store, engine::Table::kAuthUsers, &users_));
  RETURN_IF_ERROR(ReadRecords(store, engine::Table::kAuthRoles, &roles_));
  ASSIGN_OR_RETURN(const auto enabled,
                   store.Get(engine::Table::kAuth, kEnabledKey));
  ASSIGN_OR_RETURN(const auto revision,
                   store.Get(engine::Table::kAuth, kRevisionKey));
  {
    const MutexLock lock(&mutex_);
    accounts_.clear();
    for (const auto& [name, user] : users_) {
      accounts_[name] = MakeAccount(user);
    }
  }
  revision_ = revision && revision->size() == sizeof(uint64_t)
                  ? std::max(LoadBig64(revision->data()), kFirstRevision)
                  : kFirstRevision;
  enabled_ = enabled && *enabled == "\1";
  role_count_ = roles_.size();
  ++changes_;
  return Status::Ok();
}

// --- readers ---

std::shared_ptr<const Account> AuthStore::Find(const std::string& user) const {
  const MutexLock lock(&mutex_);
  const auto found = accounts_.find(user);
  return found == accounts_.end() ? nullptr : found->second;
}

Access AuthStore::AccessOf(const Caller& caller) const {
  if (!enabled()) return Access();
  auto account = Find(caller.user);
  Status refused;
  if (caller.revision == 0) {
    refused = errors::UserEmpty();
  } else if (caller.revision < revision()) {
    refused = errors::AuthOldRevision();
  } else if (account == nullptr) {
    refused = errors::PermissionDenied();
  }
  return Access(caller, std::move(account), std::move(refused));
}

StatusOr<AuthStore::Password> AuthStore::PasswordOf(
    const std::string& user) const {
  if (!enabled()) return errors::AuthNotEnabled();
  // Read the revision first: if the account changes now, the login is repeated.
  const uint64_t at = revision();
  const auto account = Find(user);
  if (account == nullptr) return errors::AuthFailed();
  if (account->no_password) return errors::NoPasswordUser();
  return Password{.hash = account->password_hash, .revision = at};
}

// --- the log ---

bool AuthStore::Takes(const InternalRaftRequest& request) {
  return request.has_authenticate() || request.has_auth_enable() ||
         request.has_auth_disable() || request.has_auth_status() ||
         request.has_auth_user_add() || request.has_auth_user_delete() ||
         request.has_auth_user_get() || request.has_auth_user_list() ||
         request.has_auth_user_change_password() ||
         request.has_auth_user_grant_role() ||
         request.has_auth_user_revoke_role() || request.has_auth_role_add() ||
         request.has_auth_role_delete() || request.has_auth_role_get() ||
         request.has_auth_role_list() ||
         request.has_auth_role_grant_permission() ||
         request.has_auth_role_revoke_permission();
}

StatusOr<AuthResult> AuthStore::Apply(const InternalRaftRequest& request,
                                      LogIndex index, engine::Store* store) {
  AuthResult result{.entry = index};
  ASSIGN_OR_RETURN(const bool answered, Answer(request, &result));
  if (!answered) RETURN_IF_ERROR(Dispatch(request, store));
  result.enabled = enabled();
  result.revision = revision();
  return result;
}

// Serves a read-only request. Returns false if it is a write.
StatusOr<bool> AuthStore::Answer(const InternalRaftRequest& request,
                                 AuthResult* result) const {
  if (request.has_auth_status()) return true;
  if (request.has_authenticate()) {
    RETURN_IF_ERROR(Login(request.authenticate()));
  } else if (request.has_auth_user_get()) {
    RETURN_IF_ERROR(TellUser(request.auth_user_get().name(), result));
  } else if (request.has_auth_role_get()) {
    RETURN_IF_ERROR(TellRole(request.auth_role_get().role(), result));
  } else if (request.has_auth_user_list()) {
    for (const auto& [name, user] : users_) result->names.push_back(name);
  } else if (request.has_auth_role_list()) {
    for (const auto& [name, role] : roles_) result->names.push_back(name);
  } else {
    return false;
  }
  return true;
}

Status AuthStore::Dispatch(const InternalRaftRequest& request,
                           engine::Store* store) {
  if (request.has_auth_enable()) return Enable(store);
  if (request.has_auth_user_add()) {
    return AddUser(request.auth_user_add(), store);
  }
  if (request.has_auth_user_delete()) {
    return DeleteUser(request.auth_user_delete().name(), store);
  }
  if (request.has_auth_user_change_password()) {
    return ChangePassword(request.auth_user_change_password(), store);
  }
  if (request.has_auth_user_grant_role()) {
    const auto& grant = request.auth_user_grant_role();
    return GrantRole(grant.user(), grant.role(), store);
  }
  if (request.has_auth_user_revoke_role()) {
    const auto& revoke = request.auth_user_revoke_role();
    return RevokeRole(revoke.name(), revoke.role(), store);
  }
  if (request.has_auth_role_add()) {
    return AddRole(request.auth_role_add().name(), store);
  }
  if (request.has_auth_role_delete()) {
    return DeleteRole(request.auth_role_delete().role(), store);
  }
  if (request.has_auth_role_grant_permission()) {
    return GrantPermission(request.auth_role_grant_permission(), store);
  }
  if (request.has_auth_role_revoke_permission()) {
    return RevokePermission(request.auth_role_revoke_permission(), store);
  }
  Disable(store);
  return Status::Ok();
}

Status AuthStore::Enable(engine::Store* store) {
  if (enabled()) return Status::Ok();
  const auto root = Find(std::string(kRoot));
  if (root == nullptr) return errors::RootUserNotExist();
  if (!root->is_root) return errors::RootRoleNotExist();
  store->PutRecord(engine::Table::kAuth, kEnabledKey, "\1");
  enabled_ = true;
  ++changes_;
  logger_->Info("enabled authentication");
  return Status::Ok();
}

void AuthStore::Disable(engine::Store* store) {
  if (!enabled()) return;
  store->PutRecord(engine::Table::kAuth, kEnabledKey,
                   std::string_view("\0", 1));
  enabled_ = false;
  tokens_->ForgetAll();
  Commit(store);
  logger_->Info("disabled authentication");
}

Status AuthStore::AddUser(const etcdserverpb::AuthUserAddRequest& request,
                          engine::Store* store) {
  if (request.name().empty()) return errors::UserEmpty();
  RETURN_IF_ERROR(CheckName(request.name()));
  if (users_.contains(request.name())) return errors::UserExists();
  authpb::User user;
  user.set_name(request.name());
  *user.mutable_options() = request.options();
  if (!request.options().no_password()) {
    ASSIGN_OR_RETURN(*user.mutable_password(),
                     HashToKeep(request.password(), request.hashedpassword()));
  }
  PutUser(user, store);
  Commit(store);
  logger_->Info("added a user", {{"user-name", request.name()}});
  return Status::Ok();
}

// An etcd 3.4 member logs the password, and each member hashes it. Strata
// members all compute the same hash, because the salt comes from replicated
// state.
StatusOr<std::string> AuthStore::HashToKeep(const std::string& password,
                                            const std::string& hashed) const {
  const bool was_logged = !password.empty() || level_.LogsPasswords();
  if (hashed.empty() && was_logged) {
    Random random(revision());
    PasswordSalt salt;
    StoreBig64(salt.data(), random.Next());
    StoreBig64(salt.data() + sizeof(uint64_t), random.Next());
    // All members reject a password that is too long, like the newest etcd 3.4.
    // A zero byte is not an error there; here it ends the hashed part.
    const size_t bytes = password.size() > kMaxPasswordBytes
                             ? password.size()
                             : password.find('\0');
    return HashPassword(std::string_view(password).substr(0, bytes),
                        bcrypt_cost_, salt);
  }
  StatusOr<std::string> hash = DecodeBase64(hashed);
  if (!hash.ok()) return errors::NoPasswordUser();
  return *std::move(hash);
}

Status AuthStore::DeleteUser(const std::string& name, engine::Store* store) {
  if (enabled() && name == kRoot) return errors::InvalidAuthManagement();
  if (users_.erase(name) == 0) return errors::UserNotFound();
  store->EraseRecord(engine::Table::kAuthUsers, name);
  Refresh(name);
  tokens_->Forget(name);
  Commit(store);
  logger_->Info("deleted a user", {{"user-name", name}});
  return Status::Ok();
}

Status AuthStore::ChangePassword(
    const etcdserverpb::AuthUserChangePasswordRequest& request,
    engine::Store* store) {
  const auto found = users_.find(request.name());
  if (found == users_.end()) return errors::UserNotFound();
  authpb::User user = found->second;
  user.clear_password();
  if (!user.options().no_password()) {
    ASSIGN_OR_RETURN(*user.mutable_password(),
                     HashToKeep(request.password(), request.hashedpassword()));
  }
  PutUser(user, store);
  tokens_->Forget(request.name());
  Commit(store);
  logger_->Info("changed a user's password", {{"user-name", request.name()}});
  return Status::Ok();
}

Status AuthStore::GrantRole(const std::string& name, const std::string& role,
                            engine::Store* store) {
  const auto found = users_.find(name);
  if (found == users_.end()) return errors::UserNotFound();
  if (role != kRoot && !roles_.contains(role)) return errors::RoleNotFound();
  authpb::User user = found->second;
  if (std::ranges::find(user.roles(), role) != user.roles().end()) {
    return Status::Ok();
  }
  user.add_roles(role);
  std::sort(user.mutable_roles()->begin(), user.mutable_roles()->end());
  PutUser(user, store);
  Commit(store);
  logger_->Info("granted a role to a user",
                {{"user-name", name}, {"role-name", role}});
  return Status::Ok();
}

Status AuthStore::RevokeRole(const std::string& name, const std::string& role,
                             engine::Store* store) {
  if (enabled() && name == kRoot && role == kRoot) {
    return errors::InvalidAuthManagement();
  }
  const auto found = users_.find(name);
  if (found == users_.end()) return errors::UserNotFound();
  authpb::User user = found->second;
  if (!Removes(role, &user)) return errors::RoleNotGranted();
  PutUser(user, store);
  Commit(store);
  logger_->Info("revoked a role from a user",
                {{"user-name", name}, {"role-name", role}});
  return Status::Ok();
}

Status AuthStore::AddRole(const std::string& name, engine::Store* store) {
  if (name.empty()) return errors::RoleEmpty();
  RETURN_IF_ERROR(CheckName(name));
  if (roles_.contains(name)) return errors::RoleExists();
  authpb::Role role;
  role.set_name(name);
  PutRole(role, store);
  Commit(store);
  logger_->Info("created a role", {{"role-name", name}});
  return Status::Ok();
}

Status AuthStore::DeleteRole(const std::string& name, engine::Store* store) {
  if (enabled() && name == kRoot) return errors::InvalidAuthManagement();
  if (roles_.erase(name) == 0) return errors::RoleNotFound();
  store->EraseRecord(engine::Table::kAuthRoles, name);
  std::vector<authpb::User> changed;
  for (const auto& [user_name, user] : users_) {
    authpb::User without = user;
    if (Removes(name, &without)) changed.push_back(std::move(without));
  }
  for (const authpb::User& user : changed) PutUser(user, store);
  Commit(store);
  logger_->Info("deleted a role", {{"role-name", name}});
  return Status::Ok();
}

Status AuthStore::GrantPermission(
    const etcdserverpb::AuthRoleGrantPermissionRequest& request,
    engine::Store* store) {
  if (!request.has_perm()) return errors::PermissionNotGiven();
  const authpb::Permission& permission = request.perm();
  if (!IsValid(PermittedRange(permission)))
    return errors::InvalidAuthManagement();
  const auto found = roles_.find(request.name());
  if (found == roles_.end()) return errors::RoleNotFound();
  authpb::Role role = found->second;
  auto* const all = role.mutable_keypermission();
  // As in etcd, only the first permission with that key is examined.
  const auto place =
      std::lower_bound(all->begin(), all->end(), permission, SortsBefore);
  if (place != all->end() && place->key() == permission.key() &&
      place->range_end() == permission.range_end()) {
    place->set_permtype(permission.permtype());
  } else {
    *all->Add() = permission;
    std::stable_sort(all->begin(), all->end(), SortsBefore);
  }
  PutRole(role, store);
  Commit(store);
  logger_->Info("granted a permission to a role",
                {{"role-name", request.name()},
                 {"key", Printable(permission.key())},
                 {"range-end", Printable(permission.range_end())}});
  return Status::Ok();
}

Status AuthStore::RevokePermission(
    const etcdserverpb::AuthRoleRevokePermissionRequest& request,
    engine::Store* store) {
  const auto found = roles_.find(request.role());
  if (found == roles_.end()) return errors::RoleNotFound();
  authpb::Role role = found->second;
  auto* const all = role.mutable_keypermission();
  const auto gone = std::remove_if(
      all->begin(), all->end(), [&](const authpb::Permission& each) {
        return each.key() == request.key() &&
               each.range_end() == request.range_end();
      });
  if (gone == all->end()) return errors::PermissionNotGranted();
  all->erase(gone, all->end());
  PutRole(role, store);
  Commit(store);
  logger_->Info("revoked a permission from a role",
                {{"role-name", request.role()},
                 {"key", Printable(request.key())},
                 {"range-end", Printable(request.range_end())}});
  return Status::Ok();
}

// The member that received the request has checked the password.
Status AuthStore::Login(
    const etcdserverpb::InternalAuthenticateRequest& request) const {
  if (!enabled()) return errors::AuthNotEnabled();
  const auto account = Find(request.name());
  if (account == nullptr || account->no_password) return errors::AuthFailed();
  tokens_->Add(request.simple_token(), request.name());
  return Status::Ok();
}

Status AuthStore::TellUser(const std::string& name, AuthResult* result) const {
  const auto account = Find(name);
  if (account == nullptr) return errors::UserNotFound();
  result->names = account->roles;
  return Status::Ok();
}

Status AuthStore::TellRole(const std::string& name, AuthResult* result) const {
  const auto found = roles_.find(name);
  if (found == roles_.end()) return errors::RoleNotFound();
  if (name == kRoot && level_.TellsRootPermission()) {
    authpb::Permission all;
    all.set_permtype(authpb::Permission::READWRITE);
    all.set_range_end("\0", 1);
    result->permissions = {std::move(all)};
  } else {
    const auto& permissions = found->second.keypermission();
    result->permissions = {permissions.begin(), permissions.end()};
  }
  return Status::Ok();
}

// --- records ---

void AuthStore::PutUser(const authpb::User& user, engine::Store* store) {
  store->PutRecord(engine::Table::kAuthUsers, user.name(),
                   user.SerializeAsString());
  users_[user.name()] = user;
  Refresh(user.name());
}

void AuthStore::PutRole(const authpb::Role& role, engine::Store* store) {
  store->PutRecord(engine::Table::kAuthRoles, role.name(),
                   role.SerializeAsString());
  roles_[role.name()] = role;
  RefreshThoseOf(role.name());
}

void AuthStore::Commit(engine::Store* store) {
  const uint64_t revision = revision_ + 1;
  std::string bytes;
  AppendBig64(&bytes, revision);
  store->PutRecord(engine::Table::kAuth, kRevisionKey, bytes);
  revision_.store(revision, std::memory_order_release);
  role_count_ = roles_.size();
  ++changes_;
}

std::shared_ptr<const Account> AuthStore::MakeAccount(
    const authpb::User& user) const {
  auto account = std::make_shared<Account>();
  account->password_hash = user.password();
  account->no_password = user.options().no_password();
  for (const std::string& name : user.roles()) {
    account->roles.push_back(name);
    account->is_root |= name == kRoot;
    const auto role = roles_.find(name);
    if (role == roles_.end()) continue;
    for (const authpb::Permission& each : role->second.keypermission()) {
      const int type = each.permtype();  // other types grant nothing
      const bool both = type == authpb::Permission::READWRITE;
      if (both || type == authpb::Permission::READ) {
        account->read.Grant(PermittedRange(each));
      }
      if (both || type == authpb::Permission::WRITE) {
        account->write.Grant(PermittedRange(each));
      }
    }
  }
  account->read.Merge();
  account->write.Merge();
  return account;
}

void AuthStore::Refresh(const std::string& user) {
  const auto found = users_.find(user);
  auto account = found == users_.end() ? nullptr : MakeAccount(found->second);
  const MutexLock lock(&mutex_);
  if (account == nullptr) {
    accounts_.erase(user);
  } else {
    accounts_[user] = std::move(account);
  }
}

void AuthStore::RefreshThoseOf(const std::string& role) {
  for (const auto& [name, user] : users_) {
    if (std::ranges::find(user.roles(), role) != user.roles().end()) {
      Refresh(name);
    }
  }
}

}  // namespace strata::node
