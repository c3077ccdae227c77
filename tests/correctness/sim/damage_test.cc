// Tests a cluster in which one running member's database is damaged.

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/check.h"
#include "node/testing/requests.h"
#include "tests/correctness/sim/cluster.h"

namespace strata::sim {
namespace {

using std::chrono::seconds;

class DamageTest : public testing::Test {
 protected:
  static constexpr char kValue[] =
      "the value that will be damaged, which is so long that the key index has "
      "no copy of it, and each read of it has to use the database file";

  explicit DamageTest(size_t members = 3) : cluster_(Options(members)) {
    CHECK_OK(cluster_.StartAll());
    first_ = cluster_.WaitForLeader();
    CHECK_OK(cluster_.Put(first_, "key", kValue));
    Fill(first_, 50);  // so that flushes do not touch the key's page
    CHECK_OK(cluster_.Get(first_, "key"));
  }

  static ClusterOptions Options(size_t members) {
    ClusterOptions options{.members = members};
    options.node.snapshot_count = 100;
    options.node.snapshot_catch_up_entries = 5;
    return options;
  }

  void Fill(Member* through, int puts) {
    for (int i = 0; i < puts; ++i) {
      CHECK_OK(cluster_.Put(through, "other", std::string(200, 'x')));
    }
    cluster_.RunFor(seconds(1));
  }

  // A second call reverts it.
  static void Damage(Member* member) { FlipValue(member, kValue); }

  static Status ReadKey(Member* member) {
    return (*member)->store()->Range({.range = {"key", {}}}).status();
  }

  Member* Other(const Member* one, const Member* another = nullptr) {
    for (size_t i = 0;; ++i) {
      Member* const member = &cluster_.member(i);
      if (member != one && member != another) return member;
    }
  }

  std::vector<node::AlarmRecord> Alarm(
      Member* through,
      etcdserverpb::AlarmRequest::AlarmAction action =
          etcdserverpb::AlarmRequest::GET,
      MemberId member = MemberId()) {
    const auto request =
        requests::Alarm(etcdserverpb::CORRUPT, member.value(), action);
    return std::get<node::AlarmResult>(
               cluster_.Propose(through, request).value())
        .alarms;
  }

  static std::vector<node::AlarmRecord> Corrupt(const Member* member) {
    return {{member->id(), etcdserverpb::CORRUPT}};
  }

  // Puts "equal" or "differs", depending on the key's value.
  StatusOr<node::ApplyResult> CompareAndPut(Member* through) {
    etcdserverpb::InternalRaftRequest request;
    auto* const compare = request.mutable_txn()->add_compare();
    compare->set_key("key");
    compare->set_target(etcdserverpb::Compare::VALUE);
    compare->set_value(kValue);
    request.mutable_txn()->add_success()->mutable_request_put()->set_key(
        "equal");
    request.mutable_txn()->add_failure()->mutable_request_put()->set_key(
        "differs");
    return cluster_.Propose(through, request);
  }

  Cluster cluster_;
  Member* first_;
};

TEST_F(DamageTest, TheLeaderRaisesAnAlarmAndStepsDownWhileWritesContinue) {
  Damage(first_);
  EXPECT_EQ(ReadKey(first_).code(), Code::kDataLoss);
  cluster_.RunFor(seconds(2));
  Member* const second = cluster_.WaitForLeader();
  ASSERT_NE(second, first_);
  EXPECT_EQ((*first_)->alarms(), Corrupt(first_));
  EXPECT_TRUE((*second)->alarms().empty());  // it stays ready
  cluster_.RunFor(seconds(60));
  EXPECT_EQ(cluster_.Leader(), second);
  for (size_t i = 0; i < cluster_.size(); ++i) {
    EXPECT_EQ(Alarm(&cluster_.member(i)), Corrupt(first_));
    EXPECT_TRUE(cluster_.Put(&cluster_.member(i), "more", "v").ok());
  }
  first_->Kill();
  cluster_.RunFor(seconds(20));
  EXPECT_TRUE(Alarm(second).empty());
}

TEST_F(DamageTest, AMemberThatNeedsASnapshotGetsItFromASoundOne) {
  Member* const away = Other(first_);
  away->Kill();
  Fill(first_, 400);
  Damage(first_);
  CHECK_OK(away->Start());
  cluster_.RunFor(seconds(10));
  EXPECT_EQ(cluster_.Get(away, "key").value(), kValue);
}

TEST_F(DamageTest, TwoDamagedMembersLeaveLeadershipToTheThird) {
  Member* const second = Other(first_);
  for (Member* const member : {first_, second}) {
    Damage(member);
    EXPECT_FALSE(ReadKey(member).ok());
  }
  cluster_.RunFor(seconds(10));
  EXPECT_EQ(cluster_.Leader(), Other(first_, second));
}

TEST_F(DamageTest, DisarmingHoldsUntilTheDamageIsFoundAgain) {
  Member* const follower = Other(first_);
  Damage(follower);
  EXPECT_FALSE(ReadKey(follower).ok());
  cluster_.RunFor(seconds(1));
  EXPECT_EQ(
      Alarm(first_, etcdserverpb::AlarmRequest::DEACTIVATE, follower->id()),
      Corrupt(follower));
  cluster_.RunFor(seconds(6));
  EXPECT_TRUE(Alarm(first_).empty());
  EXPECT_FALSE(ReadKey(follower).ok());
  EXPECT_EQ((*follower)->alarms(), Corrupt(follower));
}

TEST_F(DamageTest, AMemberThatCannotDecideACompareHaltsButStillVotes) {
  Member* const halted = Other(first_);
  Damage(halted);
  ASSERT_TRUE(CompareAndPut(first_).ok());
  cluster_.RunFor(seconds(2));
  EXPECT_TRUE(halted->fatal().ok());
  EXPECT_FALSE(ReadHere(halted, "differs"));
  EXPECT_EQ(cluster_.Get(halted, "equal").status().code(), Code::kUnavailable);
  EXPECT_EQ(cluster_.Put(halted, "a", "b").status().code(), Code::kUnavailable);
  EXPECT_EQ(Alarm(halted), Corrupt(halted));
  EXPECT_EQ(Alarm(first_), Corrupt(halted));
  Other(first_, halted)->Kill();
  EXPECT_TRUE(cluster_.Put(first_, "a", "b").ok());

  // With the bytes repaired, it applies the entries that it had skipped.
  halted->Kill();
  Damage(halted);
  CHECK_OK(halted->Start());
  cluster_.RunFor(seconds(5));
  EXPECT_TRUE(cluster_.Get(halted, "equal").value());
  EXPECT_EQ((*halted)->store()->HashKv(Revision(0))->hash,
            (*first_)->store()->HashKv(Revision(0))->hash);
}

TEST_F(DamageTest, ASnapshotRepairsAHaltedMember) {
  Member* const halted = Other(first_);
  Damage(halted);
  ASSERT_TRUE(CompareAndPut(first_).ok());
  Fill(first_, 5);  // entries that wait in front of the snapshot
  ASSERT_EQ((*halted)->alarms(), Corrupt(halted));
  const Ways ways = {{first_->id(), halted->id()},
                     {halted->id(), first_->id()}};
  cluster_.network().Cut(ways);
  Fill(first_, 400);
  cluster_.network().Mend(ways);
  cluster_.RunFor(seconds(10));
  CHECK_OK(cluster_.Put(cluster_.WaitForLeader(), "later", "v"));
  EXPECT_TRUE((*halted)->alarms().empty());
  EXPECT_EQ(cluster_.Get(halted, "later").value(), "v");
  EXPECT_EQ(cluster_.Get(halted, "key").value(), kValue);
}

class SingleDamageTest : public DamageTest {
 protected:
  SingleDamageTest() : DamageTest(1) {}
};

TEST_F(SingleDamageTest, AHaltedMemberStillServesItsSoundKeys) {
  Damage(first_);
  EXPECT_EQ(CompareAndPut(first_).status().code(), Code::kDataLoss);
  EXPECT_EQ(cluster_.Put(first_, "a", "b").status().code(), Code::kDataLoss);
  EXPECT_TRUE(cluster_.Get(first_, "other").value());
  EXPECT_EQ(Alarm(first_), Corrupt(first_));
}

}  // namespace
}  // namespace strata::sim
