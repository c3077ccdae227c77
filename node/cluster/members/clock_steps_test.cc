#include "node/cluster/members/clock_steps.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

namespace strata::node {
namespace {

class ClockStepsTest : public testing::Test {
 protected:
  // All in hours. The true time is 1000 more than the monotonic clock.
  int64_t Aging(int monotonic, int wall, int age = 24) {
    using std::chrono::hours;
    return Duration(steps_.WithoutSteps(
               hours(monotonic), Duration(hours(wall)).count(), hours(age))) /
           hours(1);
  }

 private:
  ClockSteps steps_;
};

TEST_F(ClockStepsTest, TimeThatPassesCounts) {
  EXPECT_EQ(Aging(0, 1000), 1000);
  EXPECT_EQ(Aging(500, 1500), 1500);
}

TEST_F(ClockStepsTest, AStepAheadCountsOnlyAfterTheAge) {
  Aging(0, 1000);
  EXPECT_EQ(Aging(1, 5001), 1001);
  EXPECT_EQ(Aging(10, 7010), 1010);
  EXPECT_EQ(Aging(24, 7024), 1024);
  EXPECT_EQ(Aging(25, 7025), 5025);
  EXPECT_EQ(Aging(34, 7034), 7034);
  EXPECT_EQ(Aging(34, 7034, /*age=*/100), 1034);
}

TEST_F(ClockStepsTest, AStepBackCountsAtOnce) {
  Aging(0, 1000);
  EXPECT_EQ(Aging(1, 5001), 1001);
  EXPECT_EQ(Aging(2, 3002), 1002);
  EXPECT_EQ(Aging(3, 1003), 1003);
  EXPECT_EQ(Aging(4, 904), 904);
}

TEST_F(ClockStepsTest, ManyStepsNeverCountEarly) {
  for (int hour = 0; hour < 100; ++hour) {
    const int oldest = std::max(hour - 24, 0);
    EXPECT_LE(Aging(hour, 1000 + hour * 11), 1000 + hour + oldest * 10);
  }
}

}  // namespace
}  // namespace strata::node
