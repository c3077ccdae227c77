// One member's wall clock is a year off.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <tuple>
#include <vector>

#include "base/check.h"
#include "base/testing/recording_logger.h"
#include "node/expirer.h"
#include "node/keeper.h"
#include "node/state/history_age.h"
#include "node/testing/requests.h"
#include "tests/correctness/sim/cluster.h"

namespace strata::sim {
namespace {

using namespace std::chrono_literals;

node::NodeOptions KeepingAMinute() {
  node::NodeOptions options;
  options.auto_compaction.period = 1min;
  return options;
}

// Whether the wrong member leads, is ahead, and is started with that clock.
class WrongClockTest
    : public testing::TestWithParam<std::tuple<bool, bool, bool>> {
 protected:
  WrongClockTest() {
    const auto [leads, ahead, restarts] = GetParam();
    CHECK_OK(cluster_.StartAll());
    cluster_.RunFor(6s);
    wrong_ = leads ? cluster_.WaitForLeader() : cluster_.Follower();
    Put("before");
    error_ = std::chrono::days(ahead ? 365 : -365);
    if (restarts) wrong_->Kill();
    wrong_->SetClockError(error_);
    CHECK_OK(cluster_.StartAll());
    CHECK(cluster_.WaitForLeader() != nullptr);
  }

  void Put(const std::string& key) {
    CHECK_OK(cluster_.Propose(wrong_, requests::PutWithTtl(key, "v", 30s)));
  }
  const engine::Store& store() { return *(*wrong_)->store(); }

  Cluster cluster_{{.node = KeepingAMinute()}};
  Member* wrong_ = nullptr;
  Duration error_ = {};
};
INSTANTIATE_TEST_SUITE_P(, WrongClockTest,
                         testing::Combine(testing::Bool(), testing::Bool(),
                                          testing::Bool()));

TEST_P(WrongClockTest, KeysAndHistoryGoNeitherEarlyNorLate) {
  Put("after");
  const Timestamp now(Duration(wrong_->WallNow()) - error_);
  EXPECT_LT(std::chrono::abs(
                *node::TimeOfRevision(store(), store().revision()) - now),
            1s);
  cluster_.RunFor(20s);
  EXPECT_EQ(store().stats().keys, 2);
  for (size_t i = 0; i < cluster_.size(); ++i) {
    Member& member = cluster_.member(i);
    const Duration expected = &member == wrong_ ? error_ : Duration();
    EXPECT_LT(std::chrono::abs(member->stats().clock_skew - expected), 1s);
  }
  cluster_.RunFor(11s);
  EXPECT_EQ(store().stats().keys, 0);
  cluster_.RunFor(15s);
  EXPECT_LE(store().compact_revision(), Revision(1));
  cluster_.RunFor(2min);
  EXPECT_EQ(store().compact_revision(), store().revision());
}

TEST_P(WrongClockTest, AMemberThatIsDownOrStartsLateStillDecides) {
  cluster_.RunFor(5s);
  Member* const third = &cluster_.member(wrong_ == &cluster_.member(0) ? 1 : 0);
  third->Kill();
  cluster_.RunFor(6s);
  wrong_->Kill();
  ASSERT_EQ(wrong_->Start(), Status::Ok());
  cluster_.RunFor(6s);
  ASSERT_EQ(third->Start(), Status::Ok());
  cluster_.RunFor(5s);
  EXPECT_EQ(store().stats().keys, 1);
  EXPECT_LE(store().compact_revision(), Revision(1));
}

// The read picks its overdue keys by a clock that is outvoted afterwards.
TEST(TiedClocksTest, AWaitingReadExpiresNoLiveKey) {
  Cluster cluster({.members = 3});
  ASSERT_EQ(cluster.StartAll(), Status::Ok());
  cluster.RunFor(6s);
  Member& fast = cluster.member(0);
  CHECK_OK(cluster.Propose(&fast, requests::PutWithTtl("live", "v", 1h)));
  CHECK_OK(cluster.Propose(&fast, requests::PutWithTtl("due", "v", 2s)));
  for (size_t i = 0; i < cluster.size(); ++i) cluster.member(i).Kill();
  cluster.RunFor(5s);
  fast.SetClockError(2h);
  ASSERT_EQ(fast.Start(), Status::Ok());
  ASSERT_EQ(cluster.member(1).Start(), Status::Ok());
  cluster.RunFor(5s);
  Status waited = UnavailableError("still waiting");
  fast->expirer()->Await(std::vector<KeyRange>{{.key = "live"}},
                         [&](const Status& status) { waited = status; });
  ASSERT_EQ(cluster.member(2).Start(), Status::Ok());
  cluster.RunFor(5s);
  EXPECT_EQ(waited, Status::Ok());
  EXPECT_EQ(fast->store()->stats().keys, 1);
}

// As after a suspend, when the readings of the other clocks are out of date.
TEST(JumpingClocksTest, AWriteWaitsForNewReadings) {
  Cluster cluster({.members = 3});
  ASSERT_EQ(cluster.StartAll(), Status::Ok());
  cluster.RunFor(6s);
  Member& member = cluster.member(0);
  ASSERT_TRUE(cluster.Put(&member, "k", "v").ok());
  for (size_t i = 0; i < cluster.size(); ++i) {
    cluster.member(i).SetClockError(1h);
  }
  const Timestamp now(Duration(member.WallNow()));
  const Revision put = cluster.Put(&member, "k", "v").value();
  EXPECT_GT(node::TimeOfRevision(*member->store(), put), now - 1s);
}

TEST(TwoClocksTest, EachMemberGoesByItsOwnAndReportsTheSkew) {
  Cluster cluster({.members = 2});
  ASSERT_EQ(cluster.StartAll(), Status::Ok());
  cluster.RunFor(6s);
  Member& leader = *cluster.WaitForLeader();
  CHECK_OK(cluster.Propose(&leader, requests::PutWithTtl("k", "v", 1h)));
  cluster.Follower()->SetClockError(2h);
  cluster.RunFor(6s);
  EXPECT_EQ(leader->store()->stats().keys, 0);
  EXPECT_LT(std::chrono::abs(leader->stats().clock_skew + 2h), 1s);
}

TEST(RetentionTest, RestartsDoNotPostponeIt) {
  Cluster cluster({.members = 1, .node = KeepingAMinute()});
  Member& member = cluster.member(0);
  for (int i = 0; i < 5; ++i) {
    if (i > 0) member.Kill();
    ASSERT_EQ(member.Start(), Status::Ok());
    ASSERT_EQ(cluster.Put(&member, "k", "v").value(), Revision(i + 2));
    cluster.RunFor(20s);
  }
  EXPECT_EQ(member->store()->compact_revision(), Revision(3));
}

TEST(RetentionTest, WarnsOfADowntimeButNotOfTimeThatPasses) {
  Cluster cluster({.members = 1});
  ASSERT_EQ(cluster.StartAll(), Status::Ok());
  Member& member = cluster.member(0);
  const Revision last = cluster.Put(&member, "k", "v").value();
  const int64_t later = member.WallNow() + Duration(48h).count();
  for (const bool runs : {false, true}) {
    RecordingLogger logger;
    node::HistoryAge age(member->store(), 24h, &logger);
    if (runs) {
      EXPECT_EQ(age.OldestToKeep(member.WallNow()), Revision(1));
    }
    EXPECT_EQ(age.OldestToKeep(later), last);
    EXPECT_EQ(age.OldestToKeep(later), last);
    EXPECT_EQ(logger.Count("by the clock, the store was stopped"),
              runs ? 0 : 1);
  }
}

// No majority outvotes the step, and the member that leads afterwards has only
// followed before.
TEST(RetentionTest, AStepOfAllClocksMakesNoHistoryOlder) {
  for (const size_t members : {1, 3}) {
    Cluster cluster({.members = members, .node = KeepingAMinute()});
    ASSERT_EQ(cluster.StartAll(), Status::Ok());
    cluster.RunFor(6s);
    Member* leader = cluster.WaitForLeader();
    CHECK_OK(cluster.Put(leader, "k", "old"));
    const Revision last = cluster.Put(leader, "k", "new").value();
    for (size_t i = 0; i < members; ++i) cluster.member(i).SetClockError(48h);
    if (members > 1) leader->Kill();
    cluster.RunFor(40s);
    leader = cluster.WaitForLeader();
    EXPECT_LE((*leader)->store()->compact_revision(), Revision(1));
    cluster.RunFor(2min);
    EXPECT_EQ((*leader)->store()->compact_revision(), last);
  }
}

// A rule discards only versions that are compacted. So a downtime can make it
// discard versions long after the start, and the store must remember the
// downtime until then.
TEST(RetentionTest, RemembersADowntimeUntilACompactedRevisionAgesByIt) {
  Cluster cluster({.members = 1});
  ASSERT_EQ(cluster.StartAll(), Status::Ok());
  Member& member = cluster.member(0);
  member->keeper()->Set({"", Duration::max()}, [](auto&) {});
  cluster.RunFor(10s);
  node::DowntimeWatch watch;
  const Revision before = cluster.Put(&member, "k", "v").value();
  member.SetClockError(48h);
  Revision last;
  for (int i = 0; i < 600; ++i) {  // a compaction drops whole blocks of times
    watch.Observe(member.WallNow());
    last = cluster.Put(&member, "k", "v").value();
  }
  CHECK_OK(cluster.Propose(&member, requests::Compact(last.value())));
  cluster.RunFor(10s);
  ASSERT_EQ(node::TimeOfRevision(*member->store(), before), std::nullopt);
  EXPECT_GE(watch.GapAfter(*member->store(), before, 24h), 48h);
  EXPECT_EQ(watch.GapAfter(*member->store(), before + 1, 24h), std::nullopt);
}

// After a restart, a long interval between two recorded times may have been a
// downtime. Here only the keys with a rule were idle, while other keys
// were written all along, so the store must not suspect one.
TEST(RetentionTest, TakesNoPauseOfTheKeptKeysForADowntime) {
  Cluster cluster({.members = 1});
  ASSERT_EQ(cluster.StartAll(), Status::Ok());
  Member& member = cluster.member(0);
  member->keeper()->Set({"kept", Duration::max()}, [](auto&) {});
  cluster.RunFor(10s);
  const Revision before = cluster.Put(&member, "kept", "v").value();
  for (int i = 0; i < 600; ++i) {
    member.SetClockError(i * 5min);
    CHECK_OK(cluster.Put(&member, "other", "v"));
  }
  const Revision last = cluster.Put(&member, "kept", "v").value();
  CHECK_OK(cluster.Propose(&member, requests::Compact(last.value())));
  cluster.RunFor(10s);
  node::DowntimeWatch watch;
  watch.Observe(member.WallNow());
  EXPECT_EQ(watch.GapAfter(*member->store(), before, 24h), std::nullopt);
}

}  // namespace
}  // namespace strata::sim
