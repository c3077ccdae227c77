#include "rpc/locks/claim.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/loop/run_and_wait.h"
#include "engine/key_value.h"
#include "rpc/testing/member_testing.h"

namespace strata::rpc {
namespace {

using etcdserverpb::InternalRaftRequest;

class ClaimTest : public testing::Test {
 protected:
  using Held = std::future<StatusOr<Claim::Held>>;

  void SetUp() override {
    for (const int64_t lease : {1, 2}) {
      InternalRaftRequest request;
      request.mutable_lease_grant()->set_id(lease);
      request.mutable_lease_grant()->set_ttl(600);
      Propose(request);
    }
  }

  // Proposes as root, if there are users.
  void Propose(InternalRaftRequest request) {
    member_.node()->auth()->NameRoot(&request);
    std::promise<Status> done;
    member_.node()->Propose(&request,
                            [&](const StatusOr<node::ApplyResult>& result) {
                              done.set_value(result.status());
                            });
    ASSERT_EQ(done.get_future().get(), Status::Ok());
  }
  void Delete(const std::string& key) {
    InternalRaftRequest request;
    request.mutable_delete_range()->set_key(key);
    Propose(request);
  }

  // "root", and "ann", who may read and write all keys for now.
  void TurnAuthOn() {
    AddUser("root", "root");
    InternalRaftRequest role, grant, enable;
    role.mutable_auth_role_add()->set_name("all");
    Propose(role);
    grant.mutable_auth_role_grant_permission()->set_name("all");
    auto* const all =
        grant.mutable_auth_role_grant_permission()->mutable_perm();
    all->set_permtype(authpb::Permission::READWRITE);
    all->set_key(std::string(1, '\0'));
    all->set_range_end(std::string(1, '\0'));
    Propose(grant);
    AddUser("ann", "all");
    enable.mutable_auth_enable();
    Propose(enable);
  }
  void AddUser(const std::string& name, const std::string& role) {
    InternalRaftRequest add, grant;
    add.mutable_auth_user_add()->set_name(name);
    add.mutable_auth_user_add()->mutable_options()->set_no_password(true);
    Propose(add);
    grant.mutable_auth_user_grant_role()->set_user(name);
    grant.mutable_auth_user_grant_role()->set_role(role);
    Propose(grant);
  }

  // Without a value, claims a lock. `user` has a certificate.
  Held Start(int64_t lease, std::optional<std::string> value,
             const std::string& user = "") {
    const auto held = std::make_shared<std::promise<StatusOr<Claim::Held>>>();
    claims_.push_back(Claim::Start(
        {member_.node(), member_.node()->watch_hub(), member_.worker()},
        {.name = "n",
         .lease = LeaseId(lease),
         .value = std::move(value),
         .lost = Status(Code::kUnknown, "lost"),
         .credentials = node::KeptCredentials({.certificate_name = user})},
        [held](StatusOr<Claim::Held> outcome) {
          held->set_value(std::move(outcome));
        }));
    return held->get_future();
  }
  // Waits until the key of a waiting claim exists.
  void AwaitRevision(int64_t revision) {
    while (member_.node()->store()->revision() < Revision(revision)) Turn();
  }
  // Waits until `claims` claims are blocked by others.
  void AwaitWaiting(int64_t claims) {
    while (member_.node()->watch_hub()->counters().watcher_total < claims) {
      Turn();
    }
  }
  void Turn() {
    RunAndWait(member_.worker(), [] {});
  }

  std::string ValueOf(const std::string& key) {
    const auto found = member_.node()->store()->Range({.range = {key, {}}});
    if (!found.ok() || found->kvs.empty()) return "(none)";
    return std::string(engine::DecodeKeyValue(found->kvs.front())->value);
  }

  TestMember member_{Level::V3_5()};
  std::vector<std::shared_ptr<Claim>> claims_;  // one that waits is held
};

TEST_F(ClaimTest, ACampaignThatWaitedHasTheHeaderOfItsKey) {
  ASSERT_TRUE(Start(1, "one").get().ok());
  Held second = Start(2, "two");
  AwaitRevision(3);
  Delete("n/1");
  const auto held = second.get();
  ASSERT_TRUE(held.ok()) << held.status();
  EXPECT_EQ(held->created, Revision(3));
  EXPECT_EQ(held->header.revision, Revision(3));
}

TEST_F(ClaimTest, ALockThatWaitedHasTheHeaderOfItsLastLook) {
  ASSERT_TRUE(Start(1, std::nullopt).get().ok());
  Held second = Start(2, std::nullopt);
  AwaitWaiting(1);
  Delete("n/1");
  const auto held = second.get();
  ASSERT_TRUE(held.ok()) << held.status();
  EXPECT_EQ(held->created, Revision(3));
  EXPECT_EQ(held->header.revision, Revision(4));
}

TEST_F(ClaimTest, ALockLeavesTheValueOfACampaign) {
  ASSERT_TRUE(Start(1, "one").get().ok());
  ASSERT_TRUE(Start(1, std::nullopt).get().ok());
  EXPECT_EQ(ValueOf("n/1"), "one");
  ASSERT_TRUE(Start(1, "two").get().ok());
  EXPECT_EQ(ValueOf("n/1"), "two");
}

TEST_F(ClaimTest, ACampaignThatFailsLeavesTheKeyOfAnEarlierOne) {
  TurnAuthOn();
  ASSERT_TRUE(Start(2, "leads", "root").get().ok());
  Held earlier = Start(1, "one", "root");
  AwaitWaiting(1);
  Held later = Start(1, "one", "ann");
  AwaitWaiting(2);
  InternalRaftRequest revoke;
  revoke.mutable_auth_user_revoke_role()->set_name("ann");
  revoke.mutable_auth_user_revoke_role()->set_role("all");
  Propose(revoke);
  Delete("n/2");
  EXPECT_FALSE(later.get().ok());
  EXPECT_TRUE(earlier.get().ok());
  // Any proposal of the failed claim is applied before this.
  Delete("n/2");
  EXPECT_EQ(ValueOf("n/1"), "one");
}

}  // namespace
}  // namespace strata::rpc
