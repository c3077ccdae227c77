#include "cmd/text/point_in_time.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace strata::text {
namespace {

constexpr int64_t kBillion = 1'000'000'000;
constexpr int64_t kTen = 1772359200 * kBillion;  // 2026-03-01T10:00:00Z

TEST(PointInTime, ReadsDatesWithAZone) {
  for (const char* text :
       {"2026-03-01T10:00:00Z", " 2026-03-01t10:00z ", "2026-03-01 10:00 UTC",
        "2026-03-01T11:30:00+01:30", "2026-02-28 23:00:00-11",
        "2026-03-01 10:00:00 +0000 UTC", "2026-03-01 12:00:00 +0200"}) {
    const auto point = ParsePointInTime(text, 0);
    ASSERT_TRUE(point.ok()) << point.status();
    EXPECT_EQ(point->nanos, kTen) << text;
    EXPECT_FALSE(point->relative);
  }
  EXPECT_EQ(ParsePointInTime("2026-03-01T10:00:00.25Z", 0)->nanos,
            kTen + kBillion / 4);
}

TEST(PointInTime, ReadsAges) {
  EXPECT_EQ(ParsePointInTime("now", kTen)->nanos, kTen);
  for (const char* text : {"90 minutes ago", "1h30m ago", "1.5 Hours ago",
                           "an hour and 30 min ago", "5400s ago"}) {
    const auto point = ParsePointInTime(text, kTen);
    ASSERT_TRUE(point.ok()) << point.status();
    EXPECT_EQ(point->nanos, kTen - 5400 * kBillion) << text;
    EXPECT_TRUE(point->relative);
  }
}

TEST(PointInTime, RefusesWhatItWouldHaveToGuess) {
  EXPECT_THAT(ParsePointInTime("2026-03-01 10:00", 0).status().message(),
              ::testing::HasSubstr("no time zone"));
  for (const char* text :
       {"", "ago", "10 ago", "10m", "1 month ago", "-1h ago", "2026-03-01",
        "2026-02-30T10:00:00Z", "2026-03-01T24:00:00Z", "01/03/2026 10:00Z",
        "2026-03-01T10:00:00 CET", "9999999999 weeks ago"}) {
    EXPECT_FALSE(ParsePointInTime(text, kTen).ok()) << text;
  }
}

}  // namespace
}  // namespace strata::text
