#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <variant>

#include "base/testing/fake_env.h"
#include "node/common/errors.h"
#include "node/testing/sim_node.h"
#include "node/testing/sim_primary.h"

namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;
using std::chrono::seconds;
using ::testing::HasSubstr;

class StandbyTest : public ::testing::Test {
 protected:
  void SetUp() override {
    primary_.standby_env = &env_;
    CHECK_OK(env_.MakeDirs("data/member/snap"));
    CHECK_OK(primary_.FetchDatabase(LogIndex(), "data/member/snap/db"));
    standby_.options().name = "standby";
    standby_.set_source(&primary_);
    CHECK_OK(standby_.Open());
  }

  void Follow() { standby_.RunFor(seconds(2)); }

  bool HasAll() {
    const auto ours = standby_->store()->HashKv(Revision());
    const auto theirs = primary_.store()->HashKv(Revision());
    return standby_->store()->applied() == primary_.store()->applied() &&
           ours->current == theirs->current && ours->hash == theirs->hash;
  }

  void EnableAuth() {
    InternalRaftRequest user, role, enable;
    user.mutable_auth_user_add()->set_name("root");
    user.mutable_auth_user_add()->set_password("secret");
    role.mutable_auth_user_grant_role()->set_user("root");
    role.mutable_auth_user_grant_role()->set_role("root");
    enable.mutable_auth_enable();
    for (const auto* request : {&user, &role, &enable}) {
      CHECK_OK(primary_.Propose(*request));
    }
  }

  static InternalRaftRequest Login(const std::string& secret) {
    InternalRaftRequest login;
    login.mutable_authenticate()->set_name("root");
    login.mutable_authenticate()->set_simple_token(secret);
    return login;
  }

  FakeEnv env_;
  SimPrimary primary_;
  SimNode standby_{&env_};
};

TEST_F(StandbyTest, HasThePrimarysRevisionsAndItsOwnMembership) {
  for (int i = 0; i < 1500; ++i) primary_.Put("key", std::to_string(i));
  Follow();
  EXPECT_TRUE(HasAll());
  EXPECT_EQ(standby_.Get("key", Revision(7)), "5");
  EXPECT_TRUE(primary_.progress().caught_up.has_value());
  const snapshot::Membership membership = standby_->membership();
  ASSERT_EQ(membership.members.size(), 1U);
  EXPECT_EQ(membership.members.at(standby_->member_id()).name, "standby");
}

TEST_F(StandbyTest, RefusesEveryChange) {
  const LogIndex before = standby_->store()->applied();
  EXPECT_EQ(standby_.Put("key", "value").status(), StandbyRefusal());
  InternalRaftRequest alarm;
  alarm.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  EXPECT_EQ(standby_.Propose(alarm).status(), StandbyRefusal());
  Status renewed, added;
  standby_->RenewLease(LeaseId(1),
                       [&](const auto& reply) { renewed = reply.status(); });
  standby_->AddMember({"http://other:2380"}, /*is_learner=*/false,
                      [&](const auto& reply) { added = reply.status(); });
  EXPECT_EQ(renewed, StandbyRefusal());
  EXPECT_EQ(added, StandbyRefusal());
  EXPECT_EQ(standby_->store()->applied(), before);
}

TEST_F(StandbyTest, LeasesEndOnlyWhenThePrimaryRevokesThem) {
  InternalRaftRequest grant, revoke;
  grant.mutable_lease_grant()->set_id(7);
  grant.mutable_lease_grant()->set_ttl(5);
  CHECK_OK(primary_.Propose(grant));
  primary_.Put("key", "value", /*lease=*/7);
  standby_.RunFor(seconds(60));
  EXPECT_EQ(standby_.Get("key"), "value");
  EXPECT_EQ(*standby_->LeaseTimeLeft(LeaseId(7)), seconds(5));
  revoke.mutable_lease_revoke()->set_id(7);
  CHECK_OK(primary_.Propose(revoke));
  Follow();
  EXPECT_TRUE(HasAll());
  EXPECT_TRUE(standby_->Leases().empty());
}

TEST_F(StandbyTest, HasItsOwnLoginsAndChecksWhoAsks) {
  EnableAuth();
  CHECK_OK(primary_.Propose(Login("replayed")));
  Follow();
  CHECK_OK(standby_.Propose(Login("local")));
  EXPECT_TRUE(standby_->auth()->CheckRoot({.token = "local.1"}).ok());
  EXPECT_EQ(standby_->auth()->CheckRoot({.token = "replayed.1"}),
            errors::InvalidAuthToken());
  InternalRaftRequest list;
  list.mutable_auth_user_list();
  EXPECT_EQ(standby_.Propose(list).status(), errors::UserEmpty());
  standby_->auth()->NameRoot(&list);
  EXPECT_THAT(std::get<AuthResult>(*standby_.Propose(list)).names,
              ::testing::ElementsAre("root"));
  EXPECT_TRUE(HasAll());
}

TEST_F(StandbyTest, ServesThroughAnOutage) {
  primary_.Put("key", "1");
  Follow();
  primary_.error = UnavailableError("away");
  primary_.Put("key", "2");
  Follow();
  EXPECT_EQ(standby_.Get("key"), "1");
  EXPECT_EQ(primary_.progress().error, primary_.error);
  primary_.error = Status::Ok();
  Follow();
  EXPECT_TRUE(HasAll());
  EXPECT_TRUE(primary_.progress().error.ok());
}

TEST_F(StandbyTest, CrossesAGapOnceThereIsALaterBase) {
  primary_.Put("lost", "1");
  primary_.log.clear();
  primary_.Put("key", "1");
  Follow();
  EXPECT_EQ(primary_.progress().error, OutOfRangeError("gap"));
  EXPECT_EQ(standby_.Get("key"), std::nullopt);
  primary_.TakeBase();
  primary_.Put("key", "2");
  Follow();
  EXPECT_TRUE(HasAll());
  EXPECT_EQ(primary_.progress().databases_installed, 1U);
  EXPECT_EQ(standby_->membership().members.begin()->second.name, "standby");
}

TEST_F(StandbyTest, StopsBeforeAnEntryThatItCannotApply) {
  primary_.Put("key", "1");
  primary_.Put("key", "2");
  primary_.log.rbegin()->second.entries.front().data = "\xff\xff";
  Follow();
  EXPECT_EQ(standby_.Get("key"), "1");
  EXPECT_THAT(primary_.progress().error.message(),
              HasSubstr(std::to_string(primary_.store()->applied().value())));
  EXPECT_TRUE(standby_.fatal().ok());
}

TEST_F(StandbyTest, NoticesThatItHasDivergedAndRepairsItself) {
  primary_.Put("key", "1");
  primary_.log.rbegin()->second.entries.front().data.clear();
  Follow();
  EXPECT_THAT(primary_.progress().error.message(), HasSubstr("diverged"));
  primary_.Put("other", "1");
  Follow();
  EXPECT_EQ(standby_.Get("other"), std::nullopt);
  primary_.TakeBase();
  Follow();
  EXPECT_TRUE(HasAll());
}

TEST_F(StandbyTest, ARestartDoesNotHideADivergence) {
  primary_.Put("key", "1");
  primary_.log.rbegin()->second.entries.front().data.clear();
  Follow();
  standby_.Kill();
  primary_.Report({});
  ASSERT_EQ(standby_.Open(), Status::Ok());
  ASSERT_EQ(standby_->store()->applied(), primary_.store()->applied());
  Follow();
  EXPECT_THAT(primary_.progress().error.message(), HasSubstr("diverged"));
  EXPECT_FALSE(primary_.progress().caught_up.has_value());
}

TEST_F(StandbyTest, AppliesOnlyTheCheckpointsThatThePrimaryStores) {
  InternalRaftRequest grant, checkpoint;
  grant.mutable_lease_grant()->set_id(7);
  grant.mutable_lease_grant()->set_ttl(600);
  CHECK_OK(primary_.Propose(grant));
  auto* const lease = checkpoint.mutable_lease_checkpoint()->add_checkpoints();
  lease->set_id(7);
  lease->set_remaining_ttl(300);
  for (const bool stores : {false, true}) {
    primary_.stores_lease_checkpoints = stores;
    CHECK_OK(primary_.Propose(checkpoint));
    Follow();
    EXPECT_EQ(standby_->store()->leases().List().at(0).remaining_seconds,
              stores ? 300 : 0);
  }
}

TEST_F(StandbyTest, AppliesNoFasterThanItFlushes) {
  constexpr uint64_t kLimit = 1 << 20;
  standby_.options().max_memtable_bytes = kLimit;
  standby_.options().batch_changes = 1'000'000;
  CHECK_OK(standby_.Open());
  for (int i = 0; i < 100; ++i) primary_.Put("key", std::string(60'000, 'x'));
  uint64_t most = 0;
  for (int turn = 0; turn < 2000; ++turn) {
    standby_.RunFor(std::chrono::milliseconds(1));
    most = std::max(most, standby_->store()->memtable_bytes());
  }
  EXPECT_TRUE(HasAll());
  EXPECT_GT(most, kLimit / 2);
  EXPECT_LT(most, 2 * kLimit);
}

TEST_F(StandbyTest, ResumesAfterAPowerLossAtEveryOperation) {
  standby_.Kill();
  primary_.Put("key", "1");
  primary_.Put("lost", "1");
  primary_.log.erase(primary_.store()->applied());
  primary_.TakeBase();
  primary_.Put("key", "2");
  for (uint64_t point = 1;; ++point) {
    SCOPED_TRACE(point);
    const auto env = env_.AfterPowerLoss(PowerLoss::Mask(0));
    primary_.standby_env = env.get();
    SimNode node(env.get());
    node.set_source(&primary_);
    env->PowerOffAt(point);
    if (node.Open().ok()) node.RunFor(seconds(2));
    node.Kill();
    if (!env->powered_off()) {
      EXPECT_GT(point, 10U);
      break;
    }
    env->Crash(PowerLoss::Random(point));
    ASSERT_EQ(node.Open(), Status::Ok());
    node.RunFor(seconds(2));
    ASSERT_EQ(node->store()->HashKv(Revision())->hash,
              primary_.store()->HashKv(Revision())->hash);
  }
}

}  // namespace
}  // namespace strata::node
