#include "engine/read/time_search.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/read/time_tree.h"

namespace strata::engine {
namespace {

constexpr double kHour = 3600;
constexpr double kDay = 24 * kHour;
constexpr double kYear = 365 * kDay;
constexpr double kNoTime = 1e18;

int64_t MicrosFrom2020(double seconds) {
  return static_cast<int64_t>((50 * kYear + seconds) * 1e6);
}

// `times` are those of the revisions from 2 on, in seconds. Returns "5",
// "ambiguous 3-5" or "unknown 3-5".
std::string Search(const std::vector<double>& times, double time,
                   double now = 10 * kYear) {
  TimeSearch search(MicrosFrom2020(time), MicrosFrom2020(now));
  Revision revision(1);
  for (const double each : times) {
    ++revision;
    if (each != kNoTime)
      search.Add(TimeSpan::Of(revision, MicrosFrom2020(each)));
  }
  const TimeBounds bounds = search.Finish(Revision(1), revision);
  const std::string latest = std::to_string(bounds.latest.value());
  if (bounds.earliest == bounds.latest) return latest;
  return (bounds.ambiguous ? "ambiguous " : "unknown ") +
         std::to_string(bounds.earliest.value()) + "-" + latest;
}

TEST(TimeSearchTest, FindsTheLastRevisionUpToTheTime) {
  const std::vector<double> times = {10, 20, 20, kYear};
  EXPECT_EQ(Search({}, 5), "1");
  EXPECT_EQ(Search(times, 5), "1");
  EXPECT_EQ(Search(times, 10), "2");
  EXPECT_EQ(Search(times, 19.999), "2");
  EXPECT_EQ(Search(times, 20), "4");
  EXPECT_EQ(Search(times, kDay), "4");
  EXPECT_EQ(Search(times, 2 * kYear), "5");
}

TEST(TimeSearchTest, ToleratesASecondOfDisorder) {
  EXPECT_EQ(Search({10, 20.9, 20.1, 21, 30}, 20.5), "4");
  EXPECT_EQ(Search({20.9, 20.1}, 20.5), "3");
  EXPECT_EQ(Search({10, 21.5, 20.1, 22, 30}, 20.5), "ambiguous 2-4");
}

TEST(TimeSearchTest, RevisionsWithoutTimesSpoilOnlyTheirInterval) {
  const std::vector<double> times = {kNoTime, 10, 20, kNoTime, 30, 40, kNoTime};
  EXPECT_EQ(Search(times, 5), "unknown 1-2");
  EXPECT_EQ(Search(times, 15), "3");
  EXPECT_EQ(Search(times, 25), "unknown 4-5");
  EXPECT_EQ(Search(times, 35), "6");
  EXPECT_EQ(Search(times, 45), "unknown 7-8");
}

TEST(TimeSearchTest, AnExcursionSpoilsOnlyItsInterval) {
  for (const double error : {kHour, kYear, -kHour, -49 * kYear}) {
    SCOPED_TRACE(error);
    const std::vector<double> times = {10, 20, 30 + error, 40 + error, 50, 60};
    EXPECT_EQ(Search(times, 15), "2");
    EXPECT_EQ(Search(times, 35), "ambiguous 3-5");
    EXPECT_EQ(Search(times, 55), "6");
    EXPECT_EQ(Search(times, 65), "7");
  }
}

TEST(TimeSearchTest, ExcursionsOfDifferentSizesSpoilNoOtherTime) {
  for (const double first : {kDay, kYear, -kDay, -kYear}) {
    for (const double second : {kDay, kYear, -kDay, -kYear}) {
      const std::vector<double> times = {10, 20,          30 + first, 40,
                                         50, 60 + second, 70,         80};
      EXPECT_EQ(Search(times, 15), "2") << first << " " << second;
      EXPECT_TRUE(Search(times, 35).starts_with("ambiguous 3-"))
          << first << " " << second;
      EXPECT_EQ(Search(times, 45), "5") << first << " " << second;
      EXPECT_EQ(Search(times, 75), "8") << first << " " << second;
    }
  }
}

TEST(TimeSearchTest, AnIntervalThatTheClockShowedTwiceIsAmbiguous) {
  const std::vector<double> times = {100, 200, 300, 400, 210, 310, 410, 700};
  EXPECT_EQ(Search(times, 150), "2");
  EXPECT_EQ(Search(times, 350), "ambiguous 4-7");
  EXPECT_EQ(Search(times, 450), "8");
  EXPECT_EQ(Search(times, 800), "9");
}

TEST(TimeSearchTest, AClockThatIsStillBehindHidesNoWrite) {
  const std::vector<double> times = {10, 20, 30 - 49 * kYear};
  EXPECT_EQ(Search(times, 15), "ambiguous 2-4");
  EXPECT_EQ(Search(times, 25), "ambiguous 3-4");
  // Once it is right again, the first writes are not taken for the wrong ones.
  EXPECT_EQ(Search(times, -kDay, /*now=*/40), "ambiguous 1-4");
}

TEST(TimeSearchTest, AWriteFromTheFutureIsNotLeftOutSilently) {
  const std::vector<double> times = {10, 20, 30 + kYear};
  EXPECT_EQ(Search(times, 15, /*now=*/40), "2");
  EXPECT_EQ(Search(times, 40, /*now=*/40), "ambiguous 3-4");
}

TEST(TimeSearchTest, AClockThatWasAheadFromTheStartSpoilsNoLaterTime) {
  const std::vector<double> times = {kYear, kYear + 10, 30, 40};
  EXPECT_EQ(Search(times, 25, /*now=*/50), "ambiguous 1-3");
  EXPECT_EQ(Search(times, 35), "4");
  EXPECT_EQ(Search(times, 45, /*now=*/50), "5");
}

TEST(TimeSearchTest, TheFirstRunCountsOnceTheClockIsNearlyBack) {
  const std::vector<double> times = {10, 20, -20 * kYear, -kHour};
  EXPECT_EQ(Search(times, -kYear, /*now=*/-kHour), "ambiguous 1-4");
  // The clock is still behind, but the caller knows the right time.
  EXPECT_EQ(Search({10, 20, -20 * kYear}, 5, /*now=*/-20 * kYear),
            "ambiguous 1-4");
}

TEST(TimeSearchTest, ARunThatStaysFarInTheFutureIsAnExcursionAfterADay) {
  const std::vector<double> times = {-49 * kYear, 20 * kYear, 10, 20};
  EXPECT_EQ(Search(times, 15, /*now=*/kHour), "ambiguous 2-4");
  EXPECT_EQ(Search(times, 15, /*now=*/2 * kDay), "4");
  EXPECT_EQ(Search({0, 20 * kYear, -20 * kYear, 10, 20}, 15, /*now=*/2 * kDay),
            "5");
}

TEST(TimeSearchTest, TheClockCountsAsEvidenceBeforeItsNextWrite) {
  const std::vector<double> times = {-kYear, 10, 20, 30 - kYear};
  EXPECT_EQ(Search(times, -kDay, /*now=*/40), "ambiguous 2-5");
  EXPECT_EQ(Search({-kYear, 10, 20, 30 - kYear, 40}, -kDay, /*now=*/40),
            "ambiguous 2-5");
}

// The clock was an hour slow twice, and is then only five seconds slow. The
// result must be ambiguous, or all five revisions would count as an hour old.
TEST(TimeSearchTest, AClockNeedNotReturnExactly) {
  std::vector<double> times = {100 - kHour, 101, 112, 112 - kHour, 123 - kHour};
  EXPECT_EQ(Search(times, 30, /*now=*/119), "ambiguous 2-6");
  times.push_back(119);
  EXPECT_EQ(Search(times, 30, /*now=*/119), "ambiguous 2-6");
}

// The clock is a year slow, right, a year slow, an hour slow, and right again.
// The revisions at 102 and 118 are less than a minute old, and not an hour.
TEST(TimeSearchTest, AClockMayReturnInTwoJumps) {
  std::vector<double> times = {73 - kYear, 102, 118, 119 - kYear, 120 - kHour};
  EXPECT_EQ(Search(times, 90, /*now=*/121), "ambiguous 2-6");
  times.push_back(121);
  EXPECT_EQ(Search(times, 90, /*now=*/150), "ambiguous 2-6");
}

TEST(TimeSearchTest, ASmallStepDoesNotHideALargeOneNextToIt) {
  EXPECT_EQ(Search({0, 100 - 49 * kYear, 10 - 49 * kYear, kDay}, kDay - kHour,
                   /*now=*/kDay),
            "ambiguous 2-4");
  EXPECT_EQ(Search({0, kYear + 100, kYear + 10, kDay}, kHour, /*now=*/kDay),
            "ambiguous 2-4");
}

TEST(TimeSearchTest, RefusesIfEitherOfTwoClocksMayHaveBeenWrong) {
  EXPECT_EQ(Search({0, 12 * kHour, 11 * kHour, 12.1 * kHour}, 11.5 * kHour),
            "ambiguous 2-4");
  // Two members take turns, and one is a day ahead until second 100.
  std::vector<double> times;
  for (int second = 1; second < 200; ++second) {
    times.push_back(second + (second % 2 == 0 && second < 100 ? kDay : 0));
  }
  EXPECT_EQ(Search(times, 51.5), "ambiguous 2-53");
  EXPECT_EQ(Search(times, 150.5), "151");
}

// Revision R has the time 10 R, and a summary has four revisions.
TEST(TimeTreeTest, ASearchReadsFewSummariesHoweverManyThereAre) {
  for (const int64_t summaries : {100, 40'000}) {
    TimeTree tree;
    const auto state = std::make_shared<int>();
    const Revision last(4 * summaries + 1);
    for (const int64_t wanted : {int64_t{2}, int64_t{37}, last.value() - 2}) {
      TimeSearch search(10 * wanted + 5, std::nullopt);
      int64_t read = 0;
      const auto time_of = [](Revision at) {
        return TimeSpan::Of(at, 10 * at.value());
      };
      const auto for_each = [&](Revision from, const TimeTree::Visit& visit) {
        for (Revision at(2 + (std::max<int64_t>(from.value(), 2) - 2) / 4 * 4);
             at < last; at = at + 4) {
          TimeSpan span = time_of(at);
          span.Extend(time_of(at + 3));
          ++read;
          if (!visit(span).value()) break;
        }
        return Status::Ok();
      };
      const auto add_each = [&](Revision first, Revision until) {
        for (; first <= until; ++first, ++read) search.Add(time_of(first));
        return Status::Ok();
      };
      CHECK_OK(tree.Search({state, for_each, add_each}, {}, last, &search));
      EXPECT_EQ(search.Finish(Revision(1), last).Exact().value(),
                Revision(wanted));
      EXPECT_LE(read, 12 + (wanted == 2 ? summaries : 0));
    }
  }
}

}  // namespace
}  // namespace strata::engine
