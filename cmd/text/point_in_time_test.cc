#include "cmd/text/point_in_time.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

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

TEST(PointInTime, ReadsAndPrintsLocalTimes) {
  constexpr int64_t kHour = 3600 * kBillion;
  setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", /*overwrite=*/1);
  for (const char* text : {"2026-03-01 11:00", "11:00", "2h", "2 hours ago",
                           "2026-03-01T10:00Z"}) {
    EXPECT_EQ(ParseLocalPointInTime(text, kTen + 2 * kHour)->nanos, kTen)
        << text;
  }
  EXPECT_EQ(ParseLocalPointInTime("2026-03-01", 0)->nanos, kTen - 11 * kHour);
  EXPECT_EQ(ParseLocalPointInTime("2026-03-29 03:00", 0)->nanos,
            ParsePointInTime("2026-03-29 01:00Z", 0)->nanos);
  EXPECT_THAT(ParseLocalPointInTime("2026-03-29 02:30", 0).status().message(),
              ::testing::HasSubstr("does not occur"));
  EXPECT_THAT(ParseLocalPointInTime("2026-10-25 02:30", 0).status().message(),
              ::testing::HasSubstr("occurs twice"));
  EXPECT_FALSE(ParseLocalPointInTime("10", kTen).ok());

  const Timestamp time(Duration(kTen - 1000));
  EXPECT_EQ(LocalTimeText(time), "2026-03-01 11:00:00.000 +0100");
  EXPECT_EQ(UtcTimeText(time), "2026-03-01T09:59:59.999999Z");
  unsetenv("TZ");
}

}  // namespace
}  // namespace strata::text
