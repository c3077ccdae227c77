#include "node/auth/auth_store.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string_view>

#include "base/testing/sim_loop.h"
#include "engine/backends/mem_backend.h"
#include "node/auth/password.h"
#include "node/auth/simple_tokens.h"
#include "node/common/errors.h"

namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;
using std::string_view_literals::operator""sv;

class AuthStoreTest : public testing::Test {
 protected:
  AuthStoreTest() {
    engine::StoreOptions options;
    options.flusher = flusher_.get();
    store_ =
        engine::Store::Open(engine::NewMemBackend(), options, Logger::Null())
            .value();
    EXPECT_EQ(auth_.Restore(*store_), Status::Ok());
  }

  StatusOr<AuthResult> Apply(const InternalRaftRequest& request) {
    const auto result = auth_.Apply(request, LogIndex(++index_), store_.get());
    store_->EndEntry(LogIndex(index_), Term(1));
    return result;
  }
  Status AddUser(const std::string& name,
                 const std::string& hash = "aGFzaA==") {
    InternalRaftRequest request;
    request.mutable_auth_user_add()->set_name(name);
    request.mutable_auth_user_add()->set_hashedpassword(hash);
    return Apply(request).status();
  }
  Status AddRole(const std::string& name) {
    InternalRaftRequest request;
    request.mutable_auth_role_add()->set_name(name);
    return Apply(request).status();
  }
  Status GrantRole(const std::string& user, const std::string& role) {
    InternalRaftRequest request;
    request.mutable_auth_user_grant_role()->set_user(user);
    request.mutable_auth_user_grant_role()->set_role(role);
    return Apply(request).status();
  }
  Status Grant(const std::string& role, std::string_view key,
               std::string_view end,
               authpb::Permission::Type type = authpb::Permission::READWRITE) {
    InternalRaftRequest request;
    auto* const grant = request.mutable_auth_role_grant_permission();
    grant->set_name(role);
    grant->mutable_perm()->set_permtype(type);
    grant->mutable_perm()->set_key(std::string(key));
    grant->mutable_perm()->set_range_end(std::string(end));
    return Apply(request).status();
  }
  Status Enable() {
    InternalRaftRequest request;
    request.mutable_auth_enable();
    return Apply(request).status();
  }
  void EnableWithRoot() {
    ASSERT_EQ(AddUser("root"), Status::Ok());
    ASSERT_EQ(GrantRole("root", "root"), Status::Ok());
    ASSERT_EQ(Enable(), Status::Ok());
  }
  Access AccessOf(const std::string& user) {
    return auth_.AccessOf({.user = user, .revision = auth_.revision()});
  }

  SimWorld sim_;
  std::unique_ptr<SimLoop> flusher_ = sim_.NewLoop("flusher");
  std::unique_ptr<SimLoop> clock_ = sim_.NewLoop("clock");
  SimpleTokens tokens_{
      Level::V3_5(), std::chrono::minutes(5), clock_.get(),
      [](std::span<char> bytes) { std::ranges::fill(bytes, 'a'); }};
  std::unique_ptr<engine::Store> store_;
  AuthStore auth_{Level::V3_5(), kMinBcryptCost, &tokens_, Logger::Null()};
  uint64_t index_ = 0;
};

TEST_F(AuthStoreTest, NeedsARootThatIsRoot) {
  EXPECT_EQ(Enable(), errors::RootUserNotExist());
  ASSERT_EQ(AddUser("root"), Status::Ok());
  EXPECT_EQ(Enable(), errors::RootRoleNotExist());
  ASSERT_EQ(GrantRole("root", "root"), Status::Ok());
  EXPECT_FALSE(auth_.enabled());
  EXPECT_EQ(AccessOf("").CheckWrite({"a", ""}), Status::Ok());
  EXPECT_EQ(Enable(), Status::Ok());
  EXPECT_TRUE(auth_.enabled());
  EXPECT_EQ(auth_.revision(), AuthStore::kFirstRevision + 2);
}

TEST_F(AuthStoreTest, RolesAddUp) {
  EnableWithRoot();
  ASSERT_EQ(AddUser("ann"), Status::Ok());
  ASSERT_EQ(AddRole("reads"), Status::Ok());
  ASSERT_EQ(AddRole("writes"), Status::Ok());
  ASSERT_EQ(Grant("reads", "a", "c", authpb::Permission::READ), Status::Ok());
  ASSERT_EQ(Grant("writes", "b", "", authpb::Permission::WRITE), Status::Ok());
  EXPECT_EQ(AccessOf("ann").CheckRead({"a", ""}), errors::PermissionDenied());
  ASSERT_EQ(GrantRole("ann", "reads"), Status::Ok());
  ASSERT_EQ(GrantRole("ann", "writes"), Status::Ok());
  EXPECT_EQ(AccessOf("ann").CheckRead({"a", "c"}), Status::Ok());
  EXPECT_EQ(AccessOf("ann").CheckWrite({"b", ""}), Status::Ok());
  EXPECT_EQ(AccessOf("ann").CheckWrite({"a", ""}), errors::PermissionDenied());
  // Changing a role affects the users that have it.
  ASSERT_EQ(Grant("writes", "a", "\0"sv), Status::Ok());
  EXPECT_EQ(AccessOf("ann").CheckWrite({"x", "\0"sv}), Status::Ok());
  InternalRaftRequest request;
  request.mutable_auth_role_delete()->set_role("writes");
  ASSERT_EQ(Apply(request).status(), Status::Ok());
  EXPECT_EQ(AccessOf("ann").CheckWrite({"b", ""}), errors::PermissionDenied());
}

// A request cannot use permissions that its user lost earlier in the log.
TEST_F(AuthStoreTest, RightsOfBeforeAChangeAreOld) {
  EnableWithRoot();
  const uint64_t before = auth_.revision();
  ASSERT_EQ(AddUser("ann"), Status::Ok());
  const Access old = auth_.AccessOf({.user = "root", .revision = before});
  EXPECT_EQ(old.CheckWrite({"a", ""}), errors::AuthOldRevision());
  EXPECT_EQ(AccessOf("root").CheckWrite({"a", ""}), Status::Ok());
  EXPECT_EQ(auth_.AccessOf({}).CheckRead({"a", ""}), errors::UserEmpty());
  EXPECT_EQ(AccessOf("nobody").CheckRead({"a", ""}),
            errors::PermissionDenied());
}

TEST_F(AuthStoreTest, RootCannotBeTakenAway) {
  EnableWithRoot();
  InternalRaftRequest request;
  request.mutable_auth_user_delete()->set_name("root");
  EXPECT_EQ(Apply(request).status(), errors::InvalidAuthManagement());
  request.mutable_auth_user_revoke_role()->set_name("root");
  request.mutable_auth_user_revoke_role()->set_role("root");
  request.clear_auth_user_delete();
  EXPECT_EQ(Apply(request).status(), errors::InvalidAuthManagement());
}

TEST_F(AuthStoreTest, WhatIsNotThereIsSaid) {
  EXPECT_EQ(AddUser(""), errors::UserEmpty());
  EXPECT_EQ(AddRole(""), errors::RoleEmpty());
  EXPECT_EQ(AddUser("ann", "no base64"), errors::NoPasswordUser());
  ASSERT_EQ(AddUser("ann"), Status::Ok());
  EXPECT_EQ(AddUser("ann"), errors::UserExists());
  EXPECT_EQ(GrantRole("ann", "r"), errors::RoleNotFound());
  EXPECT_EQ(GrantRole("bob", "r"), errors::UserNotFound());
  EXPECT_EQ(Grant("r", "a", ""), errors::RoleNotFound());
  EXPECT_EQ(Grant("r", "b", "a"), errors::InvalidAuthManagement());
}

// Another member, or this one after a restart, reads the same from the tables.
TEST_F(AuthStoreTest, IsRestoredFromItsTables) {
  EnableWithRoot();
  ASSERT_EQ(AddUser("ann"), Status::Ok());
  ASSERT_EQ(AddRole("r"), Status::Ok());
  ASSERT_EQ(Grant("r", "k", ""), Status::Ok());
  ASSERT_EQ(GrantRole("ann", "r"), Status::Ok());
  AuthStore other(Level::V3_5(), kMinBcryptCost, &tokens_, Logger::Null());
  ASSERT_EQ(other.Restore(*store_), Status::Ok());
  EXPECT_TRUE(other.enabled());
  EXPECT_EQ(other.revision(), auth_.revision());
  EXPECT_EQ(other.PasswordOf("ann")->hash, "hash");
  const Access ann =
      other.AccessOf({.user = "ann", .revision = other.revision()});
  EXPECT_EQ(ann.CheckRead({"k", ""}), Status::Ok());
  EXPECT_EQ(ann.CheckRead({"l", ""}), errors::PermissionDenied());
}

// All members compute the same hash for a password that etcd 3.4 has logged.
TEST_F(AuthStoreTest, HashesAPasswordThatWasLogged) {
  InternalRaftRequest request;
  request.mutable_auth_user_add()->set_name("ann");
  request.mutable_auth_user_add()->set_password("secret");
  ASSERT_EQ(Apply(request).status(), Status::Ok());
  EnableWithRoot();
  const std::string hash = auth_.PasswordOf("ann")->hash;
  EXPECT_TRUE(IsPassword("secret", hash)) << hash;
  EXPECT_FALSE(IsPassword("Secret", hash));
}

// As by the newest etcd 3.4, which leaves the hashing to each member.
TEST_F(AuthStoreTest, APasswordOfTheLogThatIsTooLongChangesNothing) {
  const uint64_t before = auth_.revision();
  InternalRaftRequest request;
  request.mutable_auth_user_add()->set_name("ann");
  request.mutable_auth_user_add()->set_password(std::string(73, 'x'));
  EXPECT_EQ(Apply(request).status().message(),
            "bcrypt: password length exceeds 72 bytes");
  EXPECT_EQ(auth_.revision(), before);
}

TEST_F(AuthStoreTest, ALoginIsForgottenWithItsUser) {
  EnableWithRoot();
  ASSERT_EQ(AddUser("ann"), Status::Ok());
  InternalRaftRequest login;
  login.mutable_authenticate()->set_name("ann");
  login.mutable_authenticate()->set_simple_token("abc");
  ASSERT_EQ(Apply(login).status(), Status::Ok());
  EXPECT_EQ(tokens_.Find("abc.1", 9)->user, "ann");
  InternalRaftRequest erase;
  erase.mutable_auth_user_delete()->set_name("ann");
  ASSERT_EQ(Apply(erase).status(), Status::Ok());
  EXPECT_FALSE(tokens_.Find("abc.1", 9).has_value());
  EXPECT_EQ(Apply(login).status(), errors::AuthFailed());
}

}  // namespace
}  // namespace strata::node
