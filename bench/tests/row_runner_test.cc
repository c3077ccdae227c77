#include "bench/measure/row_runner.h"

#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

namespace strata::bench {
namespace {

TEST(RowRunnerTest, WarmsUpOnceAndReportsTheMedianOfPreparedPasses) {
  Monitor monitor;
  RowRunner runner(&monitor);
  std::string steps;
  const auto step = [&](char letter) {
    steps += letter;
    return Status::Ok();
  };
  const std::array<double, 3> seconds = {9, 2, 1};
  size_t done = 0;
  const auto pass = [&] { return MeanCost{seconds.at(done++), 5}; };
  ASSERT_EQ(runner.Run({.name = "get",
                        .unit = "ms",
                        .passes = 3,
                        .warm_up = [&] { return step('w'); },
                        .prepare = [&] { return step('p'); },
                        .pass = pass}),
            Status::Ok());
  EXPECT_EQ(steps, "wppp");
  EXPECT_EQ(runner.Metrics().at(0).value, 2000);

  const std::array<ListedRow, 2> list = {{{"put"}, {"get"}}};
  const std::vector<Metric> cpu = runner.ListedMetrics(list, "-cpu");
  ASSERT_EQ(cpu.size(), 1U);
  EXPECT_EQ(cpu[0].name, "get-cpu");
  EXPECT_EQ(cpu[0].value, 5e6);
}

TEST(RowRunnerTest, MakesOnePassWithoutTimeAndStopsAtAnError) {
  Monitor monitor;
  RowRunner runner(&monitor);
  int passes = 0;
  const TimedPass count = Timed(1, [&] {
    ++passes;
    return Status::Ok();
  });
  const TimedPass fail = Timed(1, [] { return InvalidArgumentError("no"); });
  const Status status = runner.RunAll({
      {.name = "slow",
       .passes = 3,
       .has_time = [] { return false; },
       .pass = count},
      {.name = "wrong", .pass = fail},
      {.name = "later", .pass = count},
  });
  EXPECT_EQ(status.code(), Code::kInvalidArgument);
  EXPECT_EQ(passes, 1);
  EXPECT_EQ(runner.Metrics().size(), 1U);
}

TEST(RowRunnerTest, KeepsTheRowsOfAChildInOrderWithTheirUnits) {
  Monitor monitor;
  RowRunner runner(&monitor);
  runner.Set("before", 1);
  const auto work = [&] {
    runner.Set("size", 2048, "KiB", Better::kNeither);
    runner.Set("count", 3, "");
    return Status::Ok();
  };
  ASSERT_EQ(runner.SetInChild(work), Status::Ok());
  const std::vector<Metric> rows = runner.Metrics();
  ASSERT_EQ(rows.size(), 3U);
  EXPECT_EQ(rows[1].name, "size");
  EXPECT_EQ(rows[1].unit, "KiB");
  EXPECT_EQ(rows[1].value, 2);
  EXPECT_EQ(rows[1].better, Better::kNeither);
  EXPECT_EQ(rows[2].value, 3);
}

}  // namespace
}  // namespace strata::bench
