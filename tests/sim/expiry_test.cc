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
#include "server/node/expirer.h"
#include "server/testing/requests.h"
#include "tests/sim/cluster.h"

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
  EXPECT_EQ(AwaitExpiry(member_, server::Expirer::kAllKeys), Status::Ok());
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

class ExpiryFaultsTest : public ::testing::TestWithParam<uint64_t>,
                         protected ExpiryBed {
 protected:
  ExpiryFaultsTest()
      : ExpiryBed({.seed = GetParam(), .node = Options()}),
        random_(GetParam()) {}

  static server::NodeOptions Options() {
    server::NodeOptions options;
    options.snapshot_count = 10;
    options.snapshot_catch_up_entries = 2;
    return options;
  }

  // Also notes the latest time that any member's clock has shown.
  Member* Anyone() {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member& member = cluster_.member(i);
      if (member.up()) latest_ = std::max(latest_, TimeAt(&member));
    }
    for (;;) {
      Member& member = cluster_.member(random_.Below(cluster_.size()));
      if (member.up()) return &member;
    }
  }
  static Timestamp TimeAt(const Member* member) {
    return engine::TimestampOf(member->WallNow());
  }

  void Write(const std::string& key) {
    Member* const member = Anyone();
    const Duration ttl = 1ms * static_cast<int64_t>(1 + random_.Below(20'000));
    const Timestamp earliest = TimeAt(member) + ttl;
    const bool expires = !random_.OneIn(4);
    const Status put = expires ? Put(member, key, ttl)
                               : Propose(member, requests::Put(key, ""));
    if (!put.ok()) {
      unknown_.insert(key);
    } else if (!expires) {
      model_[key] = {Timestamp::max(), Timestamp::max()};
    } else {
      model_[key] = {earliest, TimeAt(member) + ttl + 2ms};
    }
  }

  void Read(const std::string& key) {
    if (unknown_.contains(key) || !model_.contains(key)) return;
    Member* const member = Anyone();
    const Timestamp began = TimeAt(member);
    const StatusOr<bool> found = Finds(member, key);
    if (!found.ok()) return;
    Anyone();
    const auto [earliest, latest] = model_.at(key);
    if (*found) {
      EXPECT_TRUE(began - 1s < latest) << key << " is late";
      const Timestamp stored =
          DeadlineAt(member, key).value_or(Timestamp::max());
      EXPECT_TRUE(earliest <= stored && stored <= latest) << key;
    } else {
      EXPECT_TRUE(latest_ >= earliest) << key << " has gone early";
    }
    ++(*found ? found_ : gone_);
  }

  void Disturb() {
    Member* const member = Anyone();
    const uint64_t dice = random_.Below(4);
    if (dice == 0) {
      return member->StepWallClock(
          1s * static_cast<int64_t>(random_.Below(21)) - 10s);
    }
    if (dice == 1) {
      const Revision now = (*member)->store()->revision();
      return Propose(member, requests::Compact(now.value())).IgnoreError();
    }
    CHECK_OK(cluster_.StartAll());
    Anyone();
    dice == 2 ? member->Kill() : member->LosePower(random_.Next());
    cluster_.RunFor(3s);
  }

  Random random_;
  // The bounds of each key's deadline.
  std::map<std::string, std::pair<Timestamp, Timestamp>> model_;
  std::set<std::string> unknown_;  // a write may still be applied
  Timestamp latest_;
  int found_ = 0;
  int gone_ = 0;
};
INSTANTIATE_TEST_SUITE_P(, ExpiryFaultsTest, ::testing::Range<uint64_t>(1, 4));

TEST_P(ExpiryFaultsTest, NoKeyIsLateOrEarlyAndMembersAgree) {
  cluster_.network().HideClocks();
  cluster_.RunFor(5s);
  for (int step = 0; step < 400 && !HasFailure(); ++step) {
    const std::string key = "k" + std::to_string(random_.Below(30));
    const uint64_t dice = random_.Below(20);
    dice == 0 ? Disturb() : dice < 8 ? Write(key) : Read(key);
    cluster_.RunFor(1ms * static_cast<int64_t>(random_.Below(400)));
  }
  EXPECT_GT(found_, 10);
  EXPECT_GT(gone_, 10);
  ASSERT_EQ(cluster_.StartAll(), Status::Ok());
  cluster_.RunFor(3min);
  const uint32_t hash = (*Anyone())->store()->HashKv(Revision()).value().hash;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    Member& member = cluster_.member(i);
    EXPECT_EQ(member->store()->HashKv(Revision()).value().hash, hash);
    EXPECT_EQ(member->store()->deadlines()->lost(), 0u);
    EXPECT_TRUE(member->store()->deadlines()->next() == engine::kNoDeadline);
  }
}

}  // namespace
}  // namespace strata::sim
