#include "base/long_step.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "base/testing/recording_logger.h"

namespace strata {
namespace {

class LongStepTest : public testing::Test {
 protected:
  using Texts = std::vector<std::string>;
  using Unit = LongStep::Unit;

  void Pass(int seconds) { now_ += std::chrono::seconds(seconds); }
  Texts Shown() const {
    Texts texts;
    for (const auto& step : board_.Running()) texts.push_back(step.Text());
    return texts;
  }

  Time now_ = std::chrono::hours(1);
  RecordingLogger log_;
  StepBoard board_{&log_, [this] { return now_; }};
};

TEST_F(LongStepTest, IsShownWhileItRunsUnlessItIsShort) {
  {
    LongStep step(&board_, "copying", Unit::kBytes, uint64_t{6} << 30);
    Pass(1);
    step.Add(512 << 20);
    EXPECT_EQ(Shown(), Texts());
    EXPECT_EQ(log_.Count(), 0);
    Pass(29);
    step.Add(1024 << 20);
    EXPECT_EQ(Shown(),
              Texts{"copying: 1.5 GiB of 6.0 GiB (25%), about 1m30s left"});
    EXPECT_EQ(log_.Count("(25%), about 1m30s left done=1610612736"), 1);
  }
  EXPECT_EQ(Shown(), Texts());
}

TEST_F(LongStepTest, TheEstimateFollowsTheRecentRate) {
  LongStep step(&board_, "compacting", Unit::kRevisions, 1000);
  for (const uint64_t rate : {10, 1}) {
    for (int second = 0; second < 50; ++second) {
      Pass(1);
      step.Add(rate);
    }
  }
  EXPECT_EQ(log_.Count(), 20);
  EXPECT_EQ(Shown(),
            Texts{"compacting: 550 of 1000 revisions (55%), about 7m30s left"});
}

TEST_F(LongStepTest, GivesNoEstimateThatItCannotKnow) {
  LongStep unknown(&board_, "a", Unit::kItems, 0);
  LongStep exceeded(&board_, "b", Unit::kItems, 5);
  LongStep resumed(&board_, "c", Unit::kItems, 10);
  unknown.Set(7);
  exceeded.Set(7);
  resumed.Resume(7);
  Pass(3);
  EXPECT_EQ(Shown(), (Texts{"a: 7 after 3s", "b: 7 after 3s",
                            "c: 7 of 10 (70%) after 3s"}));
}

TEST_F(LongStepTest, WithoutABoardItLogsOnlyIfItHasAClock) {
  EXPECT_EQ(StepBoard::Of(&log_), nullptr);
  LongStep silent(&log_, "silent", Unit::kItems, 2);
  LongStep timed(&log_, "timed", Unit::kItems, 2, [this] { return now_; });
  Pass(10);
  silent.Add(1);
  timed.Add(1);
  EXPECT_EQ(log_.lines(),
            Texts{"timed: 1 of 2 (50%), about 10s left done=1 total=2"});
}

}  // namespace
}  // namespace strata
