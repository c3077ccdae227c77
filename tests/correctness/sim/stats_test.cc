#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/check.h"
#include "tests/correctness/sim/cluster.h"
#include "tests/correctness/sim/members_fixture.h"

// Tests the members' statistics (node/stats/node_stats.h).
namespace strata::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class StatsTest : public MembersTest {
 protected:
  Member* const leader_ = cluster_.Leader();
};

TEST_F(StatsTest, HeartbeatsThatAreLate) {
  for (int i = 0; i < 20; ++i) CHECK_OK(cluster_.Put(leader_, "a", "b"));
  cluster_.RunFor(seconds(5));
  EXPECT_EQ((*leader_)->stats().late_heartbeats, 0u);
  for (const auto& [pause, late] :
       {std::pair(milliseconds(150), 0u), {milliseconds(400), 2u}}) {
    leader_->Pause();
    cluster_.RunFor(pause);
    leader_->Resume();
    cluster_.RunFor(seconds(2));
    ASSERT_EQ(cluster_.Leader(), leader_);
    EXPECT_EQ((*leader_)->stats().late_heartbeats, late) << "one to each other";
  }
  EXPECT_EQ((*Follower())->stats().late_heartbeats, 0u);
}

// It does not matter which member forwarded the request.
TEST_F(StatsTest, Promotions) {
  using Counts = std::map<std::string, uint64_t>;
  Member* const other = Follower();
  const auto added = Add(/*is_learner=*/true, 3);
  CHECK_OK(added);
  const MemberId id = added->id;
  EXPECT_FALSE(Promote(other, id).ok()) << "it has not started";
  EXPECT_FALSE(Promote(leader_, leader_->id()).ok()) << "it votes";
  const Counts refused = {
      {"etcdserver: can only promote a learner member which is in sync with "
       "leader",
       1},
      {"membership: can only promote a learner member", 1}};
  EXPECT_EQ((*leader_)->stats().promotions_refused, refused);
  EXPECT_EQ((*leader_)->stats().promotions, 0u);
  CHECK_OK(cluster_.AddNew(0, id, Cluster::UrlsOf(3))->Start());
  cluster_.RunFor(seconds(3));
  CHECK_OK(Promote(other, id));
  EXPECT_EQ((*leader_)->stats().promotions, 1u);
  EXPECT_EQ((*leader_)->stats().promotions_refused, refused);
  EXPECT_EQ((*other)->stats().promotions, 0u);
  EXPECT_EQ((*other)->stats().promotions_refused, Counts());
}

TEST_F(StatsTest, WhatNobodyDecides) {
  const size_t at = &cluster_.member(0) == leader_ ? 1 : 0;
  Member* const alone = &cluster_.member(at);
  CHECK_OK(cluster_.Put(alone, "a", "b"));
  CHECK_OK(cluster_.Get(alone, "a"));
  EXPECT_EQ((*alone)->stats().proposals_failed, 0u);
  EXPECT_EQ((*alone)->stats().reads_timed_out, 0u);
  cluster_.Isolate(at);
  EXPECT_FALSE(cluster_.Put(alone, "a", "c").ok());
  EXPECT_FALSE(cluster_.Get(alone, "a").ok());
  EXPECT_EQ((*alone)->stats().proposals_failed, 1u);
  // The other is its own check for a quorum, after the peers went missing.
  EXPECT_EQ((*alone)->stats().reads_timed_out, 2u);
  for (const auto& value : alone->node()->request_times()->Proposed()) {
    if (value.kind != "Put") continue;
    uint64_t count = 0;
    for (const uint64_t each : value.took.counts) count += each;
    EXPECT_EQ(count, 1u) << value.ok;
    // Five seconds and two elections.
    EXPECT_EQ(value.took.sum > 5, !value.ok) << value.took.sum;
  }
}

}  // namespace
}  // namespace strata::sim
