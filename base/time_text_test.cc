#include "base/time_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "base/text.h"

namespace strata {
namespace {

class TimeTextTest : public ::testing::Test {
 protected:
  static constexpr int64_t kSecond = 1'000'000'000;
  static constexpr int64_t kHour = 3600 * kSecond;
  static constexpr int64_t kTen = 1772359200 * kSecond;  // 2026-03-01T10:00Z

  TimeTextTest() { SetZone("CET-1CEST,M3.5.0,M10.5.0/3"); }
  ~TimeTextTest() override { unsetenv("TZ"); }

  static void SetZone(const char* zone) { setenv("TZ", zone, /*overwrite=*/1); }
  // At 13:00 local time. -1 after an error.
  static int64_t At(const char* text, Tense tense = Tense::kAny) {
    const auto point = ParsePointInTime(text, kTen + 2 * kHour, tense);
    return point.ok() ? point->nanos : -1;
  }
  static std::string Refusal(const char* text, int64_t now = kTen) {
    return ParsePointInTime(text, now, Tense::kPast).status().message();
  }
};

TEST_F(TimeTextTest, ReadsDurations) {
  for (const char* text : {"90 minutes", "1h30m", "1.5 Hours", "1H30M", "5400s",
                           "an hour and 30 min", "5400000ms"}) {
    EXPECT_EQ(ParseAge(text), 5400 * kSecond) << text;
  }
  for (const char* text : {"1y", "12 months", "12mo", "a year", "52w1d"}) {
    EXPECT_EQ(ParseAge(text), kHour * 24 * 365) << text;
  }
  for (const char* text : {"", "5", "s", ".s", "-1h", "1 fortnight", "300y",
                           "1y6M", "200y200y", "99999999999999999999s"}) {
    EXPECT_EQ(ParseAge(text), std::nullopt) << text;
  }
  for (const char* text : {"12M", "1h 5 M ago"}) EXPECT_TRUE(HasCapitalM(text));
  for (const char* text : {"12m", "12 Months", "5MS", "9:30 PM", "1 Mar"}) {
    EXPECT_FALSE(HasCapitalM(text)) << text;
  }
}

TEST_F(TimeTextTest, ReadsWhatPeopleAndProgramsWrite) {
  for (const char* text : {"2026-03-01T10:00:00Z",
                           " 2026-03-01t10:00z ",
                           "2026-03-01 10:00 UTC",
                           "2026-03-01T11:30:00+01:30",
                           "2026-02-28 23:00:00-11",
                           "2026-03-01 10:00:00 +0000 UTC",
                           "2026-03-01 11:00:00 +0100 CET",
                           "2026-03-01 07:00:00 -0300 -03",
                           "2026-03-01T11+01:00",
                           "2026-03-01T11:00:00,000000000+01:00",
                           "Sun Mar  1 11:00:00 CET 2026",
                           "Sun Mar  1 10:00:00 AM UTC 2026",
                           "Sun Mar  1 07:00:00 -03 2026",
                           "Sun 01 Mar 2026 11:00:00 AM CET",
                           "Sun  1 Mar 10:00:00 GMT 2026",
                           "Sun, 01 Mar 2026 12:00:00 +0200",
                           "Sun Mar 1 11:00:00 2026 +0100",
                           "Sun 2026-03-01 11:00:00 CET",
                           "March 1, 2026 11am",
                           "@1772359200",
                           "2026-03-01 11:00",
                           "11:00",
                           "today 11:00",
                           "10:00:00Z",
                           "2h",
                           "2 hours ago"}) {
    EXPECT_EQ(At(text, Tense::kPast), kTen) << text;
  }
  EXPECT_EQ(At("@1772359200.25"), kTen + kSecond / 4);
  EXPECT_EQ(At("2026-03-01T10:00:00.25Z"), kTen + kSecond / 4);
  EXPECT_EQ(At("9:30"), kTen - 3 * kHour / 2);
  EXPECT_EQ(At("now"), At("1 pm"));
  EXPECT_EQ(At("12:00 am"), At("2026-03-01"));
  EXPECT_EQ(At("yesterday"), kTen - 35 * kHour);
}

TEST_F(TimeTextTest, RefusesWhatItWouldHaveToGuess) {
  for (const char* text :
       {"", "ago", "10", "10 ago", "-1h ago", "@", "@1h", "Mar 1 10:00",
        "13:00 pm", "9:30 +01 pm", "2026-02-30T10:00:00Z",
        "2026-03-01T24:00:00Z", "01/03/2026 10:00Z", "2026-03-01 10:00 CST",
        "2026-03-01 10:00 UTC+1", "9999999999 weeks ago"}) {
    EXPECT_EQ(At(text), -1) << text;
  }
  EXPECT_EQ(ParseTimestamp("2026-03-01 10:00"), std::nullopt);
}

TEST_F(TimeTextTest, ThePastHasNoFuture) {
  EXPECT_EQ(At("23:59", Tense::kPast), At("yesterday 23:59"));
  EXPECT_EQ(At("23:59", Tense::kAny), At("today 23:59"));
  EXPECT_EQ(At("13:00:30", Tense::kPast), At("now") + 30 * kSecond);
  EXPECT_THAT(Refusal("2026-03-02"), ::testing::HasSubstr("in the future"));
}

TEST_F(TimeTextTest, DaylightSavingTime) {
  EXPECT_EQ(At("2026-03-29 03:00"), At("2026-03-29 01:00Z"));
  EXPECT_THAT(Refusal("2026-03-29 02:30"),
              ::testing::HasSubstr("does not occur"));
  EXPECT_THAT(Refusal("2026-10-25 02:30"), ::testing::HasSubstr("twice"));
  EXPECT_THAT(Refusal("2:30", At("2026-10-25 02:10 CET")),
              ::testing::HasSubstr("twice"));
  EXPECT_EQ(At("2026-10-25 02:30 CEST"), At("2026-10-25 00:30Z"));
  SetZone("<-04>4<-03>,M9.1.6/24,M4.1.6/24");  // Santiago skips a midnight
  EXPECT_EQ(At("2026-09-06"), At("2026-09-06 04:00Z"));
}

TEST_F(TimeTextTest, AMissingZoneFailsOnlyLocalTimes) {
  SetZone("Nowhere/Town");
  EXPECT_THAT(Refusal("9:30"), ::testing::HasSubstr("cannot load"));
  EXPECT_EQ(At("2h"), kTen);
  EXPECT_EQ(At("10:00Z"), kTen);
  for (const char* zone : {"", "UTC", ":Etc/UTC", "LOC+0"}) {
    SetZone(zone);
    EXPECT_EQ(At("10:00"), kTen) << zone;
  }
}

TEST(UtcText, FormatsTheTimesThatHaveAYear) {
  EXPECT_EQ(UtcText(1'369'353'601, "%FT%TZ"), "2013-05-24T00:00:01Z");
  EXPECT_EQ(UtcText(-1, "%F %T"), "1969-12-31 23:59:59");
  EXPECT_EQ(UtcText(INT64_MAX, "%F"), "");
}

}  // namespace
}  // namespace strata
