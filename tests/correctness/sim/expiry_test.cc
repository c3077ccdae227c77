#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "engine/stamp.h"
#include "node/expirer.h"
#include "node/testing/requests.h"
#include "tests/correctness/sim/cluster.h"

// Keys with a TTL, while members fail and their wall clocks jump.
namespace strata::sim {
namespace {

using namespace std::chrono_literals;

class ExpiryBed {
 protected:
  explicit ExpiryBed(const ClusterOptions& options) : cluster_(options) {
    CHECK_OK(cluster_.StartAll());
    CHECK(cluster_.WaitForLeader() != nullptr);
    cluster_.RunFor(2s);
  }

  Status Put(Member* member, const std::string& key, Duration ttl) {
    return Propose(member, requests::PutWithTtl(key, "v", ttl));
  }
  Status Propose(Member* member, requests::Request request) {
    (*member)->auth()->NameRoot(&request);
    return cluster_.Propose(member, std::move(request)).status();
  }
  Status AwaitExpiry(Member* member, KeyRange range) {
    return cluster_.Wait([&](const auto& done) {
      (*member)->expirer()->Await(std::vector{range}, done);
    });
  }
  // Whether a linearizable read through `member` finds the key.
  StatusOr<bool> Finds(Member* member, const std::string& key) {
    RETURN_IF_ERROR(cluster_.Get(member, key).status());
    RETURN_IF_ERROR(AwaitExpiry(member, {.key = key}));
    return ReadHere(member, key).has_value();
  }
  static std::optional<Timestamp> DeadlineAt(Member* member,
                                             const std::string& key) {
    return (*member)->store()->ReadDeadline(key, Revision()).value();
  }
  void Fill(int keys, Duration ttl) {
    for (int key = 0; key < keys;) {
      requests::Request batch;
      for (int i = 0; i < 100; ++i) {
        *batch.mutable_txn()->add_success()->mutable_request_put() =
            requests::PutWithTtl("k" + std::to_string(key++), "v", ttl).put();
      }
      CHECK_OK(Propose(cluster_.Leader(), batch));
    }
  }

  Cluster cluster_;
};

class ExpiryAloneTest : public ::testing::Test, protected ExpiryBed {
 protected:
  ExpiryAloneTest() : ExpiryBed({.members = 1}) {}
  int64_t keys() { return (*member_)->store()->stats().keys; }

  Member* const member_ = &cluster_.member(0);
};

TEST_F(ExpiryAloneTest, KeyGoesAtItsDeadlineDespiteARestart) {
  ASSERT_EQ(Put(member_, "a", 10s), Status::Ok());
  const auto deadline = DeadlineAt(member_, "a");
  cluster_.RunFor(5s);
  member_->LosePower(1);
  ASSERT_EQ(member_->Start(), Status::Ok());
  EXPECT_TRUE(deadline.has_value() && DeadlineAt(member_, "a") == deadline);
  cluster_.RunFor(4900ms);
  EXPECT_EQ(keys(), 1);
  cluster_.RunFor(400ms);
  EXPECT_EQ(keys(), 0);
}

TEST_F(ExpiryAloneTest, FollowsTheWallClock) {
  ASSERT_EQ(Put(member_, "a", 10s), Status::Ok());
  member_->StepWallClock(-1h);
  cluster_.RunFor(1min);
  EXPECT_TRUE(Finds(member_, "a").value());
  member_->StepWallClock(1h);
  cluster_.RunFor(1s);
  EXPECT_EQ(keys(), 0);
}

TEST_F(ExpiryAloneTest, AReadOfAnyKeyWaitsForASmallBacklog) {
  Fill(100, 1h);
  member_->StepWallClock(2h);
  EXPECT_EQ(AwaitExpiry(member_, {.key = "other"}), Status::Ok());
  EXPECT_EQ(keys(), 0);
}

TEST_F(ExpiryAloneTest, ABacklogHoldsUpOnlyTheReadsThatWouldSeeIt) {
  Fill(10'000, 1h);
  member_->Kill();
  member_->StepWallClock(2h);
  ASSERT_EQ(member_->Start(), Status::Ok());
  EXPECT_FALSE(Finds(member_, "k9999").value());
  ASSERT_TRUE(cluster_.Put(member_, "other", "v").ok());
  EXPECT_TRUE(Finds(member_, "other").value());
  requests::Request create = requests::Request();
  auto* const compare = create.mutable_txn()->add_compare();
  compare->set_key("k9998");
  compare->set_version(0);
  *create.mutable_txn()->add_success()->mutable_request_put() =
      requests::Put("k9998", "new").put();
  ASSERT_EQ(Propose(member_, create), Status::Ok());
  EXPECT_EQ(ReadHere(member_, "k9998"), "new");
  EXPECT_GT(keys(), 5000);
  EXPECT_EQ(AwaitExpiry(member_, node::Expirer::kAllKeys), Status::Ok());
  EXPECT_EQ(keys(), 2);
}

TEST_F(ExpiryAloneTest, DeletesTheLongestKeyUnderTheNoSpaceAlarm) {
  ASSERT_EQ(Put(member_, std::string(1 << 20, 'k'), 1s), Status::Ok());
  ASSERT_EQ(Propose(member_, requests::Alarm(etcdserverpb::NOSPACE, 1)),
            Status::Ok());
  EXPECT_EQ(Put(member_, "b", 1s).reason(), Reason::kNoSpace);
  cluster_.RunFor(2s);
  EXPECT_EQ(keys(), 0);
}

TEST_F(ExpiryAloneTest, AKeyThatCannotBeDeletedFailsOnlyItsReaders) {
  ASSERT_EQ(Put(member_, "a", 1s), Status::Ok());
  ASSERT_EQ(Put(member_, "b", 1h), Status::Ok());
  ASSERT_EQ(Propose(member_, requests::Alarm(etcdserverpb::CORRUPT, 1)),
            Status::Ok());
  cluster_.RunFor(2s);
  EXPECT_EQ(AwaitExpiry(member_, {.key = "a"}).reason(), Reason::kCorrupt);
  EXPECT_EQ(AwaitExpiry(member_, {.key = "b"}), Status::Ok());
}

class ExpiryClusterTest : public ::testing::Test, protected ExpiryBed {
 protected:
  ExpiryClusterTest() : ExpiryBed({}) {}
};

TEST_F(ExpiryClusterTest, IsRefusedWhileAMemberIsEtcd) {
  Member* const etcd = cluster_.Follower();
  Member* const leader = cluster_.Leader();
  cluster_.network().PassForEtcd(etcd->id(), true);
  EXPECT_EQ(Put(leader, "a", 1h).reason(), Reason::kDeadlinesUnsupported);
  etcd->Kill();
  EXPECT_EQ(Put(leader, "a", 1h).reason(), Reason::kDeadlinesUnsupported);
  EXPECT_EQ(ReadHere(leader, "a"), std::nullopt);
  cluster_.network().PassForEtcd(etcd->id(), false);
  ASSERT_EQ(etcd->Start(), Status::Ok());
  cluster_.RunFor(20s);
  EXPECT_EQ(Put(leader, "a", 1h), Status::Ok());
}

TEST_F(ExpiryClusterTest, IsAcceptedWhileAMemberIsDown) {
  cluster_.Follower()->Kill();
  EXPECT_EQ(Put(cluster_.Leader(), "a", 1h), Status::Ok());
}

TEST_F(ExpiryClusterTest, AFollowerStandsInForALeaderThatDoesNotDelete) {
  cluster_.network().HideClocks();
  cluster_.RunFor(5s);
  Fill(2000, 10s);
  Member* const leader = cluster_.Leader();
  leader->StepWallClock(-1h);
  cluster_.RunFor(12s);
  EXPECT_EQ((*leader)->store()->stats().keys, 0);
}

// The follower has not applied the put when it gets the delete.
TEST_F(ExpiryClusterTest, TheFirstWriteAfterAnOutageMeetsNoExpiredKey) {
  for (const bool restarts : {true, false}) {
    Member* const leader = cluster_.WaitForLeader();
    Member* const follower = cluster_.Follower();
    if (!restarts) cluster_.network().Cut(leader->id(), follower->id());
    ASSERT_EQ(Put(leader, "token", 2s), Status::Ok());
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member& member = cluster_.member(i);
      if (restarts || &member != follower) member.Kill();
    }
    cluster_.RunFor(10s);
    cluster_.network().Heal();
    ASSERT_EQ(cluster_.StartAll(), Status::Ok());
    requests::Request redeem = requests::Request();
    redeem.mutable_delete_range()->set_key("token");
    const auto result = cluster_.Propose(follower, redeem);
    EXPECT_EQ(std::get<DeleteRangeResult>(result.value()).deleted, 0)
        << restarts;
  }
}

}  // namespace
}  // namespace strata::sim
