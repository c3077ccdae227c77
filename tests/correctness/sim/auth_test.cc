#include <gtest/gtest.h>

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "engine/key_value.h"
#include "node/common/errors.h"
#include "tests/correctness/sim/cluster.h"

// Users lose and gain permissions while they write, members stop and messages
// are lost. No write without permission may be applied.
namespace strata::sim {
namespace {

using etcdserverpb::InternalRaftRequest;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kUsers = 3;

std::string UserName(size_t user) { return "user" + std::to_string(user); }

class AuthTest : public testing::TestWithParam<uint64_t> {
 protected:
  AuthTest()
      : random_(GetParam()),
        cluster_({.members = 3, .seed = GetParam(), .node = Options()}) {
    CHECK_OK(cluster_.StartAll());
    CHECK(cluster_.WaitForLeader() != nullptr);
  }

  static node::NodeOptions Options() {
    node::NodeOptions options;
    options.auth.bcrypt_cost = 4;
    return options;
  }

  Member* Anyone() {
    while (true) {
      Member& member = cluster_.member(random_.Below(cluster_.size()));
      if (member.up()) return &member;
    }
  }

  // Like a service, uses the auth revision that this member knows.
  Status Ask(Member* member, const std::string& user,
             InternalRaftRequest request) {
    request.mutable_header()->set_username(user);
    request.mutable_header()->set_auth_revision(
        member->node()->auth()->store().revision());
    return cluster_.Propose(member, std::move(request)).status();
  }

  // Retries until it succeeds, because changes of users may conflict.
  template <typename Fill>
  void Must(const Fill& fill) {
    for (int attempt = 0; attempt < 100; ++attempt) {
      InternalRaftRequest request;
      fill(&request);
      const Status status = Ask(Anyone(), "root", request);
      if (status.ok() || status == errors::RoleNotGranted()) return;
      cluster_.RunFor(milliseconds(200));
    }
    FAIL() << "a change of users is not made";
  }

  void SetUp() override {
    std::vector<std::string> names = {"root"};
    for (size_t user = 0; user < kUsers; ++user)
      names.push_back(UserName(user));
    for (const std::string& name : names) {
      Must([&](auto* request) {
        request->mutable_auth_user_add()->set_name(name);
        request->mutable_auth_user_add()->mutable_options()->set_no_password(
            true);
      });
    }
    Must([](auto* r) { r->mutable_auth_role_add()->set_name("writes"); });
    Must([](auto* request) {
      auto* const grant = request->mutable_auth_role_grant_permission();
      grant->set_name("writes");
      grant->mutable_perm()->set_permtype(authpb::Permission::READWRITE);
      grant->mutable_perm()->set_key("k");
      grant->mutable_perm()->set_range_end("l");
    });
    Grant("root", "root");
    Must([](auto* request) { request->mutable_auth_enable(); });
  }

  void Grant(const std::string& user, const std::string& role) {
    Must([&](auto* request) {
      request->mutable_auth_user_grant_role()->set_user(user);
      request->mutable_auth_user_grant_role()->set_role(role);
    });
  }
  void Revoke(const std::string& user) {
    Must([&](auto* request) {
      request->mutable_auth_user_revoke_role()->set_name(user);
      request->mutable_auth_user_revoke_role()->set_role("writes");
    });
  }

  // The store's revision after all acknowledged requests.
  Revision Newest() {
    Revision newest;
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member& member = cluster_.member(i);
      if (member.up()) {
        newest = std::max(newest, member.node()->store()->revision());
      }
    }
    return newest;
  }

  void Disturb() {
    Member& member = cluster_.member(random_.Below(cluster_.size()));
    if (!member.up()) {
      CHECK_OK(member.Start());
    } else if (random_.OneIn(2)) {
      member.LosePower(random_.Next());
      cluster_.RunFor(seconds(3));
      CHECK_OK(member.Start());
    }
    CHECK(cluster_.WaitForLeader() != nullptr);
  }

  Random random_;
  Cluster cluster_;
};

TEST_P(AuthTest, NothingIsWrittenWithoutTheRight) {
  // The revision since which each user has no permission, if any.
  std::array<std::optional<Revision>, kUsers> barred;
  barred.fill(Revision(1));
  size_t written = 0, refused = 0;
  for (int step = 0; step < 300; ++step) {
    const size_t user = random_.Below(kUsers);
    const std::string name = UserName(user);
    const uint64_t what = random_.Below(20);
    if (what == 0) {
      Disturb();
    } else if (what == 1) {
      Grant(name, "writes");
      barred[user].reset();
    } else if (what == 2) {
      Revoke(name);
      barred[user] = Newest();
    } else {
      InternalRaftRequest request;
      request.mutable_put()->set_key("k" + std::to_string(random_.Below(9)));
      request.mutable_put()->set_value(name);
      const Status status = Ask(Anyone(), name, request);
      status.ok() ? ++written : ++refused;
      if (status.ok()) {
        EXPECT_FALSE(barred[user].has_value()) << name << " at step " << step;
      }
    }
  }
  EXPECT_GT(written, 20u);
  EXPECT_GT(refused, 20u);
  // Rejected writes left no trace, and all members have the same state.
  cluster_.RunFor(seconds(5));
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (!cluster_.member(i).up()) CHECK_OK(cluster_.member(i).Start());
  }
  cluster_.RunFor(seconds(10));
  const engine::Store& first = *cluster_.member(0).node()->store();
  const auto kvs = first.Range({.range = {"k", "l"}});
  ASSERT_TRUE(kvs.ok());
  for (const std::string_view bytes : kvs->kvs) {
    const auto kv = engine::DecodeKeyValue(bytes);
    ASSERT_TRUE(kv.ok());
    for (size_t user = 0; user < kUsers; ++user) {
      if (kv->value != UserName(user) || !barred[user]) continue;
      EXPECT_LE(kv->mod_revision, *barred[user]) << kv->value;
    }
  }
  for (size_t i = 1; i < cluster_.size(); ++i) {
    node::Node* const node = cluster_.member(i).node();
    EXPECT_EQ(node->store()->revision(), first.revision());
    EXPECT_EQ(node->auth()->store().revision(),
              cluster_.member(0).node()->auth()->store().revision());
    EXPECT_EQ(node->store()->HashKv(first.revision())->hash,
              first.HashKv(first.revision())->hash);
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, AuthTest, testing::Range<uint64_t>(1, 9));

}  // namespace
}  // namespace strata::sim
