#include "extras/console/plots.h"

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <utility>
#include <vector>

namespace strata::console {
namespace {

PlotReading ReadingAt(int seconds, double counter,
                      std::vector<uint64_t> counts = {0, 0, 0}) {
  static constexpr std::array<double, 2> kBounds = {1, 2};
  return {
      .time = std::chrono::seconds(seconds),
      .gauges = {{"g", 7}},
      .counters = {{"c", counter}},
      .latencies = {{"l", {.bounds = kBounds, .counts = std::move(counts)}}}};
}

TEST(PlotHistoryTest, APointDescribesTheTimeSinceTheLast) {
  PlotHistory history;
  history.Add(ReadingAt(0, 100, {50, 0, 0}));
  history.Add(ReadingAt(5, 110, {50, 8, 2}));
  history.Add(ReadingAt(15, 110, {0, 8, 2}));  // a peer was removed
  EXPECT_EQ(history.Describe(0, std::chrono::seconds(16)).dump(),
            R"({"next":2,"series":["age","seconds","g","c","l.p50","l.p99"],)"
            R"("points":[[11.0,5.0,7.0,2.0,1.625,2.0],)"
            R"([1.0,10.0,7.0,0.0,null,null]]})");
}

TEST(PlotHistoryTest, KeepsOneHour) {
  PlotHistory history;
  for (int i = 0; i <= 1000; ++i) history.Add(ReadingAt(5 * i, 0));
  const Time now = std::chrono::seconds(5000);
  const Json points = history.Describe(0, now)["points"];
  EXPECT_EQ(points.size(), 720u);
  EXPECT_EQ(points[0][0], 3595);
  EXPECT_EQ(history.Describe(998, now)["points"].size(), 2u);
  EXPECT_EQ(history.Describe(2000, now)["points"].size(), 0u);
}

}  // namespace
}  // namespace strata::console
