#include "node/leader_questions.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>

#include "node/testing/fake_member.h"

namespace strata::node {
namespace {

using std::chrono::seconds;

class LeaderQuestionsTest : public testing::Test {
 protected:
  // Requests a number, for which the leader returns `answer`.
  void Ask(const StatusOr<int>& answer) {
    answer_ = answer;
    questions_.Ask<int>(
        [this](MemberId leader, Duration, LeaderQuestions::Reply<int> reply) {
          asked_ = leader;
          ++tries_;
          reply(answer_);
        },
        [this](StatusOr<int> reply) { reply_ = std::move(reply); });
  }

  std::optional<StatusOr<int>> reply_;
  StatusOr<int> answer_ = 0;
  MemberId asked_;
  int tries_ = 0;
  FakeMember member_;
  LeaderQuestions questions_{member_.context.get(), member_.consensus.get()};
};

TEST_F(LeaderQuestionsTest, TheLeaderAnswers) {
  member_.consensus->leader_id = MemberId(2);
  Ask(5);
  EXPECT_EQ(asked_, MemberId(2));
  EXPECT_EQ(reply_->value(), 5);
}

TEST_F(LeaderQuestionsTest, ARefusalIsAnAnswer) {
  Ask(errors::MemberNotFound());
  EXPECT_EQ(reply_->status(), errors::MemberNotFound());
  EXPECT_EQ(tries_, 1);
}

TEST_F(LeaderQuestionsTest, TheNextLeaderIsAskedToo) {
  Ask(errors::NotLeader());
  member_.sim.RunFor(seconds(1));
  EXPECT_FALSE(reply_.has_value());
  EXPECT_GT(tries_, 5);
  member_.consensus->leader_id = MemberId(3);
  answer_ = 7;
  member_.sim.RunFor(seconds(1));
  EXPECT_EQ(asked_, MemberId(3));
  EXPECT_EQ(reply_->value(), 7);
}

TEST_F(LeaderQuestionsTest, WithoutALeaderItIsGivenUp) {
  member_.consensus->leader_id = MemberId();
  Ask(5);
  member_.sim.RunFor(seconds(6));
  EXPECT_FALSE(reply_.has_value());
  member_.sim.RunFor(seconds(2));
  EXPECT_EQ(reply_->status(), errors::NoLeader());
  EXPECT_EQ(tries_, 0);
}

TEST_F(LeaderQuestionsTest, AMemberThatStopsAnswers) {
  Ask(errors::NotLeader());
  member_.sim.RunFor(seconds(1));
  member_.loop->Halt();  // drops pending tasks
  EXPECT_EQ(reply_->status(), errors::Stopped());
}

}  // namespace
}  // namespace strata::node
