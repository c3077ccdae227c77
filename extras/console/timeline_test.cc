#include "extras/console/timeline.h"

#include <gtest/gtest.h>

#include <string>

#include "node/proto/rpc.pb.h"

namespace strata::console {
namespace {

class TimelineTest : public testing::Test {
 protected:
  void SetMember(uint64_t id, const std::string& name, const std::string& url,
                 bool is_learner = false) {
    state_.membership.members[MemberId(id)] = {.id = MemberId(id),
                                               .peer_urls = {url},
                                               .is_learner = is_learner,
                                               .name = name};
  }
  void Begin() {
    SetMember(1, "a", "http://a");
    SetMember(2, "b", "http://b");
    ASSERT_EQ(News(), "");
  }
  // The events that the present state adds, as "kind name detail;".
  std::string News() {
    const uint64_t before = timeline_.count();
    timeline_.Observe(state_, Time());
    const Json events = timeline_.Describe(Time())["events"];
    std::string text;
    for (size_t i = events.size() - (timeline_.count() - before);
         i < events.size(); ++i) {
      text += events[i].value("kind", "") + " " + events[i].value("name", "") +
              " " + events[i].value("detail", "") + ";";
    }
    return text;
  }
  std::string Lead(uint64_t leader, uint64_t term) {
    state_.leader = MemberId(leader);
    state_.term = Term(term);
    return News();
  }

  ClusterState state_;
  Timeline timeline_{MemberId(1)};
};

TEST_F(TimelineTest, OnlyANewTermIsAnElection) {
  Begin();
  EXPECT_EQ(Lead(2, 5), "leader b 5;");
  EXPECT_EQ(Lead(2, 5), "");
  EXPECT_EQ(Lead(0, 5), "no_leader a ;");
  EXPECT_EQ(Lead(2, 5), "leader b 5;");
  EXPECT_EQ(Lead(2, 7), "elected b 7;");
  EXPECT_EQ(Lead(1, 8), "elected a 8;");
}

TEST_F(TimelineTest, FollowsAMemberThatIsReplaced) {
  state_.connected = {MemberId(2)};
  Begin();
  state_.connected = {};
  EXPECT_EQ(News(), "lost b ;");
  state_.connected = {MemberId(2)};
  EXPECT_EQ(News(), "back b ;");
  state_.membership.members.erase(MemberId(2));
  SetMember(3, "", "http://b", /*is_learner=*/true);
  EXPECT_EQ(News(), "removed b ;rejoined b 2;");
  SetMember(3, "b", "http://b");
  SetMember(4, "c", "http://c", /*is_learner=*/true);
  EXPECT_EQ(News(), "promoted b ;added c learner;");
  SetMember(3, "b", "http://elsewhere");
  EXPECT_EQ(News(), "moved b ;");
}

TEST_F(TimelineTest, ANewMemberDoesNotReportWhatItReplays) {
  EXPECT_EQ(News(), "");
  SetMember(2, "b", "http://b");
  SetMember(1, "", "http://a");
  EXPECT_EQ(News(), "");
  state_.alarms = {{MemberId(2), etcdserverpb::NOSPACE}};
  Begin();
  state_.alarms = {{MemberId(1), etcdserverpb::CORRUPT}};
  EXPECT_EQ(News(), "cleared b NOSPACE;alarm a CORRUPT;");
}

TEST_F(TimelineTest, KeepsTheNewestEvents) {
  for (uint64_t term = 1; term <= 300; ++term) {
    timeline_.Observe({.term = Term(term), .leader = MemberId(2)}, Time());
  }
  const Json events = timeline_.Describe(Time())["events"];
  EXPECT_EQ(events.size(), Timeline::kMaxEvents);
  EXPECT_EQ(events.back()["detail"], "300");
}

}  // namespace
}  // namespace strata::console
