// The cost of authentication for a get: identifying the caller, checking its
// permissions, and checking that they still hold when the response is ready.
#include <benchmark/benchmark.h>

#include <memory>
#include <string>

#include "base/logger.h"
#include "base/loop.h"
#include "engine/backends/mem_backend.h"
#include "engine/store/store.h"
#include "server/auth/auth.h"

namespace strata {
namespace {

constexpr int kRanges = 10;  // one of each role

// A store with a logged-in user that has many roles.
class Member {
 public:
  Member() {
    engine::StoreOptions options;
    options.flusher = loop_.get();
    store_ =
        engine::Store::Open(engine::NewMemBackend(), options, Logger::Null())
            .value();
    server::NodeDeps world;
    world.loop = loop_.get();
    world.background = loop_.get();
    world.logger = Logger::Null();
    auth_ =
        server::Auth::New(Level::V3_5(), server::NodeOptions(), world).value();
    CHECK(auth_->mutable_store()->Restore(*store_).ok());
    AddUser("root");
    AddUser("ann");
    AddRole("root", "root");
    for (int i = 0; i < kRanges; ++i) {
      const std::string role = "role" + std::to_string(i);
      AddRole(role, "ann");
      etcdserverpb::InternalRaftRequest grant;
      auto* const permission = grant.mutable_auth_role_grant_permission();
      permission->set_name(role);
      permission->mutable_perm()->set_key(KeyOf(i));
      permission->mutable_perm()->set_range_end(KeyOf(i) + "~");
      Apply(grant);
    }
    etcdserverpb::InternalRaftRequest enable;
    enable.mutable_auth_enable();
    Apply(enable);
    const std::string secret = auth_->tokens()->NewSecret();
    auth_->tokens()->Add(secret, "ann");
    token_ = auth_->tokens()
                 ->Issue(secret, LogIndex(index_),
                         {.user = "ann", .revision = auth_->store().revision()})
                 .value();
  }

  static std::string KeyOf(int range) {
    return "range" + std::to_string(range) + "/";
  }
  const server::Auth& auth() const { return *auth_; }
  server::Credentials credentials() const { return {.token = token_}; }

 private:
  void Apply(const etcdserverpb::InternalRaftRequest& request) {
    const auto result = auth_->mutable_store()->Apply(
        request, LogIndex(++index_), store_.get());
    CHECK(result.ok()) << result.status().ToString();
    store_->EndEntry(LogIndex(index_), Term(1));
  }
  void AddUser(const std::string& name) {
    etcdserverpb::InternalRaftRequest add;
    add.mutable_auth_user_add()->set_name(name);
    add.mutable_auth_user_add()->set_hashedpassword("aGFzaA==");
    Apply(add);
  }
  void AddRole(const std::string& role, const std::string& user) {
    etcdserverpb::InternalRaftRequest add;
    add.mutable_auth_role_add()->set_name(role);
    Apply(add);
    etcdserverpb::InternalRaftRequest grant;
    grant.mutable_auth_user_grant_role()->set_user(user);
    grant.mutable_auth_user_grant_role()->set_role(role);
    Apply(grant);
  }

  const std::unique_ptr<Loop> loop_ = NewThreadedLoop("loop");
  std::unique_ptr<engine::Store> store_;
  std::unique_ptr<server::Auth> auth_;
  std::string token_;
  uint64_t index_ = 0;
};

void BM_CheckOfAGet(benchmark::State& state) {
  const Member member;
  const std::string key = Member::KeyOf(kRanges / 2) + "key";
  for (auto _ : state) {
    const auto access = member.auth().AccessOf(member.credentials());
    CHECK(access->CheckRead({key, ""}).ok());
    CHECK(member.auth().CheckUnchanged(*access).ok());
  }
}
BENCHMARK(BM_CheckOfAGet);

}  // namespace
}  // namespace strata
