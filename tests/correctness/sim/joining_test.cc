#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "base/check.h"
#include "rpc/api/health_service.h"
#include "tests/correctness/sim/cluster.h"
#include "tests/correctness/sim/members_fixture.h"

// Tests joining members: new voters without a vote, levels, and different
// quotas.
namespace strata::sim {
namespace {

using std::chrono::seconds;

class JoiningTest : public MembersTest {
 protected:
  explicit JoiningTest(ClusterOptions options = {}) : MembersTest(options) {}

  // As the leader knows it.
  snapshot::MemberRecord Known(MemberId id) {
    return cluster_.Leader()->node()->membership().members.at(id);
  }
};

class AloneTest : public JoiningTest {
 protected:
  AloneTest() : JoiningTest({.members = 1}) {}
};

bool ReportsServing(Member* member) {
  grpc::health::v1::HealthCheckRequest request;
  grpc::health::v1::HealthCheckResponse response;
  rpc::HealthService(member->node())
      .Check(&request, [&](const StatusOr<std::string>& bytes) {
        CHECK(response.ParseFromString(*bytes));
      });
  return response.status() == grpc::health::v1::HealthCheckResponse::SERVING;
}

TEST_F(JoiningTest, ANewMemberIsListedBeforeItServes) {
  const auto added = Add(/*is_learner=*/false, 3);
  ASSERT_TRUE(added.ok()) << added.status();
  Member* const member = cluster_.AddNew(0, added->id, Cluster::UrlsOf(3));
  CHECK_OK(member->Start());
  EXPECT_FALSE(ReportsServing(member));
  std::optional<std::string> name_at_read;
  member->node()->ReadIndex([&](const Status& status) {
    EXPECT_EQ(status, Status::Ok());
    name_at_read = member->node()->membership().members[added->id].name;
  });
  CHECK_OK(cluster_.Put(member, "a", "1"));
  EXPECT_NE(Known(added->id).name, "");
  EXPECT_FALSE(Known(added->id).is_learner) << "it served without a vote";
  ASSERT_TRUE(
      cluster_.RunUntil([&] { return name_at_read.has_value(); }, seconds(1)));
  EXPECT_NE(*name_at_read, "");
  EXPECT_TRUE(ReportsServing(member));
}

// If the missing member had a vote, the cluster would lose its quorum.
TEST_F(AloneTest, ASecondVoterVotesWhenItHasCaughtUp) {
  const auto wrong = Add(/*is_learner=*/false, 8);
  ASSERT_TRUE(wrong.ok()) << wrong.status();
  EXPECT_TRUE(Known(wrong->id).becomes_voter);
  CHECK_OK(cluster_.Put(cluster_.Leader(), "a", "1"));
  CHECK_OK(Remove(wrong->id));
  const auto added = Add(/*is_learner=*/false, 1);
  ASSERT_TRUE(added.ok()) << added.status();
  // As in etcd, no other member can be added until it has started.
  EXPECT_EQ(Add(false, 2).status().message(),
            "etcdserver: re-configuration failed due to not enough started "
            "members");
  Member* const second = cluster_.AddNew(0, added->id, Cluster::UrlsOf(1));
  CHECK_OK(second->Start());
  cluster_.RunFor(seconds(5));
  EXPECT_FALSE(Known(added->id).is_learner);
  EXPECT_FALSE(Known(added->id).becomes_voter);
  EXPECT_EQ(second->node()->membership(),
            cluster_.member(0).node()->membership());
  second->Kill();
  EXPECT_FALSE(cluster_.Put(&cluster_.member(0), "a", "2").ok());
}

// This holds across leader changes and restarts.
TEST_F(JoiningTest, ItGetsItsVoteFromALaterLeaderToo) {
  const auto added = Add(/*is_learner=*/false, 3);
  ASSERT_TRUE(added.ok()) << added.status();
  for (size_t i = 0; i < 3; ++i) {
    cluster_.member(i).LosePower(i);
    CHECK_OK(cluster_.member(i).Start());
    ASSERT_NE(cluster_.WaitForLeader(), nullptr);
    cluster_.RunFor(seconds(2));
  }
  EXPECT_TRUE(Known(added->id).becomes_voter);
  Member* const fresh = cluster_.AddNew(0, added->id, Cluster::UrlsOf(3));
  CHECK_OK(fresh->Start());
  cluster_.RunFor(seconds(5));
  EXPECT_FALSE(Known(added->id).is_learner);
}

// A new voter is not a requested learner: neither counts toward the other's
// limit.
TEST_F(JoiningTest, NewVotersDoNotCountAsLearners) {
  const auto voter = Add(/*is_learner=*/false, 7);
  ASSERT_TRUE(voter.ok()) << voter.status();
  const auto learner = Add(/*is_learner=*/true, 8);
  ASSERT_TRUE(learner.ok()) << learner.status();
  EXPECT_EQ(Add(true, 9).status().message(),
            "etcdserver: too many learner members in cluster");
  CHECK_OK(Remove(voter->id));
  EXPECT_TRUE(Add(false, 7).ok());
  EXPECT_FALSE(Known(learner->id).becomes_voter);
  cluster_.RunFor(seconds(1));  // the others apply the change
  for (size_t i = 0; i < cluster_.size(); ++i) {
    EXPECT_EQ(cluster_.member(i).node()->membership(),
              cluster_.Leader()->node()->membership());
  }
}

// etcd would refuse the second learner when it reads it from the log.
TEST_F(JoiningTest, NobodyReadsFromTheLogWhatEtcdRefuses) {
  const auto voter = Add(/*is_learner=*/false, 3);
  ASSERT_TRUE(voter.ok()) << voter.status();
  Member* const first = cluster_.AddNew(0, voter->id, Cluster::UrlsOf(3));
  CHECK_OK(first->Start());
  cluster_.RunFor(seconds(5));
  EXPECT_EQ(cluster_.network().snapshots(), 0U);
  ASSERT_TRUE(Add(/*is_learner=*/true, 8).ok());
  const auto next = Add(/*is_learner=*/false, 4);
  ASSERT_TRUE(next.ok()) << next.status();
  cluster_.RunFor(seconds(2));
  Member* const second = cluster_.AddNew(0, next->id, Cluster::UrlsOf(4));
  CHECK_OK(second->Start());
  cluster_.RunFor(seconds(5));
  EXPECT_EQ(cluster_.network().snapshots(), 1U);
  EXPECT_FALSE(Known(next->id).is_learner);
}

// An etcd leader promotes no new voters, and counts learners by its own rule.
TEST_F(JoiningTest, BesideAMemberOfEtcdAllIsAsInEtcd) {
  const auto waiting = Add(/*is_learner=*/false, 7);
  ASSERT_TRUE(waiting.ok());
  cluster_.network().PassForEtcd(Follower()->id(), true);
  EXPECT_EQ(Add(/*is_learner=*/true, 8).status().message(),
            "etcdserver: too many learner members in cluster");
  CHECK_OK(Remove(waiting->id));
  const auto added = Add(/*is_learner=*/false, 9);
  ASSERT_TRUE(added.ok()) << added.status();
  EXPECT_FALSE(Known(added->id).is_learner);
  EXPECT_FALSE(Known(added->id).becomes_voter);
}

// --- levels ---

class LevelTest : public JoiningTest {
 protected:
  explicit LevelTest(Level level = Level::V3_5())
      : JoiningTest(Options(level)) {}
  static ClusterOptions Options(Level level) {
    ClusterOptions options;
    options.node.level = level;
    return options;
  }
  std::string Version() {
    return cluster_.Leader()->node()->membership().cluster_version;
  }
};

TEST_F(LevelTest, ADowngradeWaitsForMembersThatItWouldEnd) {
  const MemberId etcd = Follower()->id();
  cluster_.network().PassForEtcd(etcd, true);
  CHECK_OK(cluster_.Wait([&](const std::function<void(Status)>& done) {
    Follower()->node()->EnableDowngrade("3.4", done);
  }));
  cluster_.RunFor(seconds(20));
  EXPECT_EQ(Version(), "3.5.0");
  cluster_.network().PassForEtcd(etcd, false);
  cluster_.RunFor(seconds(6));
  EXPECT_EQ(Version(), "3.4.0");
}

// The cluster version is provisional then, and must not be kept.
TEST(NewClusterTest, MembersRestartWhileOneHasNeverBeenThere) {
  ClusterOptions options;
  options.node.level = Level::V3_6();
  Cluster cluster(options);
  for (size_t i = 0; i < 2; ++i) CHECK_OK(cluster.member(i).Start());
  ASSERT_NE(cluster.WaitForLeader(), nullptr);
  cluster.RunFor(seconds(30));
  EXPECT_EQ(cluster.Leader()->node()->membership().cluster_version, "3.0.0");
  for (size_t i = 0; i < 2; ++i) {
    cluster.member(i).Kill();
    CHECK_OK(cluster.member(i).Start());
  }
  CHECK_OK(cluster.member(2).Start());
  ASSERT_NE(cluster.WaitForLeader(), nullptr);
  cluster.RunFor(seconds(30));
  EXPECT_EQ(cluster.Leader()->node()->membership().cluster_version, "3.6.0");
}

class OldLevelTest : public LevelTest {
 protected:
  OldLevelTest() : LevelTest(Level::V3_4()) {}
};

TEST_F(OldLevelTest, ALevelIsRaisedOneReleaseAtATime) {
  Member* const member = Follower();
  member->Kill();
  member->options().level = Level::V3_6();
  EXPECT_EQ(member->Start().message(),
            "--etcd-level 3.6 is more than one release above the cluster "
            "version 3.4.0: upgrade all members to 3.5 first");
  for (const Level level : {Level::V3_5(), Level::V3_6()}) {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      cluster_.member(i).Kill();
      cluster_.member(i).options().level = level;
      CHECK_OK(cluster_.member(i).Start());
      ASSERT_NE(cluster_.WaitForLeader(), nullptr);
      cluster_.RunFor(seconds(2));
    }
    cluster_.RunFor(seconds(6));
    EXPECT_EQ(Version(), level.ClusterVersion());
  }
}

// --- the quota ---

// All members apply a committed entry, even one that is over its quota. Its
// alarm then applies to all.
TEST_F(JoiningTest, AMemberWithASmallerQuotaRaisesTheAlarm) {
  Member* const small = Follower();
  small->Kill();
  small->options().quota_backend_bytes = 300'000;
  CHECK_OK(small->Start());
  cluster_.RunFor(seconds(2));
  Status last;
  int puts = 0;
  for (; last.ok() && puts < 100; ++puts) {
    last = cluster_
               .Put(cluster_.Leader(), "k" + std::to_string(puts),
                    std::string(10'000, 'x'))
               .status();
  }
  EXPECT_EQ(last.message(), "etcdserver: mvcc: database space exceeded");
  EXPECT_GT(puts, 10);
  const auto alarms = cluster_.Leader()->node()->alarms();
  ASSERT_EQ(alarms.size(), 1U);
  EXPECT_EQ(alarms[0].member, small->id());
  cluster_.RunFor(seconds(2));
  for (size_t i = 0; i < cluster_.size(); ++i) {
    EXPECT_EQ(cluster_.member(i).node()->store()->revision(),
              cluster_.Leader()->node()->store()->revision());
  }
}

// Each put fit the quota when it was proposed, but together they exceed it.
TEST_F(JoiningTest, APutThatIsAppliedWithoutRoomSucceedsAndRaisesTheAlarm) {
  Member* const leader = cluster_.Leader();
  leader->Kill();
  leader->options().quota_backend_bytes = 200'000;
  CHECK_OK(leader->Start());
  ASSERT_NE(cluster_.WaitForLeader(), nullptr);
  cluster_.RunFor(seconds(2));
  constexpr size_t kPuts = 40;
  std::vector<etcdserverpb::InternalRaftRequest> requests(kPuts);
  std::vector<Status> answers;
  for (size_t i = 0; i < kPuts; ++i) {
    requests[i].mutable_put()->set_key("k" + std::to_string(i));
    requests[i].mutable_put()->set_value(std::string(10'000, 'x'));
    leader->node()->Propose(&requests[i], [&](const auto& answer) {
      answers.push_back(answer.status());
    });
  }
  cluster_.RunUntil([&] { return answers.size() == kPuts; }, seconds(30));
  ASSERT_EQ(answers.size(), kPuts);
  size_t refused = 0;
  for (const Status& answer : answers) refused += answer.ok() ? 0 : 1;
  cluster_.RunFor(seconds(2));
  EXPECT_EQ(leader->node()->alarms().size(), 1U);
  const auto made =
      static_cast<size_t>(leader->node()->store()->revision().value() - 1);
  EXPECT_GT(made, 20U) << "more than the quota holds";
  EXPECT_EQ(made, kPuts - refused);
  for (size_t i = 0; i < cluster_.size(); ++i) {
    EXPECT_EQ(cluster_.member(i).node()->store()->revision(),
              leader->node()->store()->revision());
  }
}

}  // namespace
}  // namespace strata::sim
