#include "base/cli/point_in_time.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

namespace strata::text {
namespace {

constexpr int64_t kBillion = 1'000'000'000;
constexpr int64_t kTen = 1772359200 * kBillion;  // 2026-03-01T10:00:00Z

TEST(PointInTime, PrintsLocalTimes) {
  setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", /*overwrite=*/1);
  const Timestamp time(Duration(kTen - 1000));
  EXPECT_EQ(LocalTimeText(time), "2026-03-01 11:00:00.000 +0100");
  EXPECT_EQ(UtcTimeText(time), "2026-03-01T09:59:59.999999Z");
  unsetenv("TZ");
}

}  // namespace
}  // namespace strata::text
