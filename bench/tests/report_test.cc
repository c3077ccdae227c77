#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "bench/measure/statistics.h"
#include "bench/report/html_report.h"
#include "bench/report/json_report.h"
#include "bench/report/text_report.h"
#include "bench/report/verdicts.h"

namespace strata::bench {
namespace {

TEST(Recorder, StaysBoundedAndKeepsQuantiles) {
  Recorder early, late;
  for (int i = 1; i <= 1000; ++i) {
    (i <= 10 ? early : late)
        .Add(std::chrono::seconds(i), std::chrono::microseconds(i));
  }
  early.Merge(late);
  EXPECT_NEAR(early.latency().Quantile(0.5), 501'000, 4000);
  EXPECT_NEAR(early.latency().Quantile(0.99), 991'000, 8000);
  EXPECT_EQ(early.latency().Quantile(1), 1'000'000U);
  EXPECT_LE(early.timeline().size(), Recorder::kMaxIntervals);
  EXPECT_EQ(early.step(), std::chrono::milliseconds(6400));
  EXPECT_EQ(early.timeline()[1].operations(), 6U);  // seconds 7 to 12
  EXPECT_EQ(early.timeline()[1].slowest_ns(), 12'000U);
}

// A second with 200 operations in each interval, but none in the 11th and 12th.
// In the 13th, three are slow, and in the others one.
Recorder WithAStall() {
  using std::chrono::microseconds;
  Recorder recorder;
  for (int interval = 0; interval <= 80; ++interval) {
    for (int i = 0; i < 200 && interval / 2 != 5; ++i) {
      const bool slow = i < (interval == 12 ? 3 : 1);
      recorder.Add(microseconds(12'500) * interval,
                   microseconds(slow ? 25'000 : 100));
    }
  }
  return recorder;
}

TEST(Recorder, HasTheP99OfEachInterval) {
  Recorder merged;
  merged.Merge(WithAStall());
  const Report report =
      ParseJsonReport(JsonReport({.measurements = {{.all = merged}}})).value();
  const auto& timeline = report.measurements[0].all.timeline();
  EXPECT_NEAR(timeline[9].p99_ns(), 100e3, 6e3);
  EXPECT_EQ(timeline[10].p99_ns(), 0U);
  EXPECT_NEAR(timeline[12].p99_ns(), 25e6, 1.5e6);
}

TEST(Reports, ShowAStall) {
  const Report report{.measurements = {{.all = WithAStall()}}};
  EXPECT_THAT(TextReport(report), testing::HasSubstr("ops/s  █████·██"));
  EXPECT_THAT(TextReport(report), testing::HasSubstr("p99    ▁▁▁▁▁·█▁"));
  EXPECT_THAT(HtmlReport(report), testing::HasSubstr("p99 over time"));
}

TEST(Reports, CallADifferenceWithinTheSpreadATie) {
  using testing::HasSubstr;
  Report report;
  for (const double noise : {-10, 10}) {
    EXPECT_THAT(JsonReport(report), testing::Not(HasSubstr("standing")));
    for (const auto& [target, mean] :
         {std::pair{"a", 200}, {"b", 215}, {"c", 500}}) {
      report.measurements.push_back(
          {.target = target,
           .metrics = {{"time", "", mean + noise},
                       {"rate", "", mean + noise, Better::kHigher},
                       {"floor", "", mean + noise, Better::kNeither}}});
    }
  }
  EXPECT_THAT(TextReport(report),
              HasSubstr("  time   200 ±5% =  215 ±5% =  500 ±2%\n"
                        "  rate   200 ±5%    215 ±5%    500 ±2% *\n"
                        "  floor  200 ±5%    215 ±5%    500 ±2%\n"));
  EXPECT_THAT(JsonReport(report), HasSubstr(R"(225.0,"standing":"tie")"));
  EXPECT_THAT(JsonReport(report), HasSubstr(R"(510.0,"standing":"best")"));
  EXPECT_THAT(HtmlReport(report), HasSubstr(R"("best">tie: 215<)"));
  EXPECT_THAT(HtmlReport(report), HasSubstr(R"("best">500<)"));
}

TEST(Reports, ShowALargerDifferenceWithinTheSpreadAsUncertain) {
  using testing::HasSubstr;
  Report report;
  for (const double noise : {-30, 30}) {
    for (const auto& [target, mean] : {std::pair{"a", 75}, {"b", 121}})
      report.measurements.push_back(
          {.target = target, .metrics = {{"time", "", mean + noise}}});
  }
  EXPECT_THAT(TextReport(report), HasSubstr("±40% ?  121 ±25% 1.61×?\n"));
  EXPECT_THAT(JsonReport(report), HasSubstr(R"("standing":"uncertain")"));
  EXPECT_THAT(JsonReport(report), testing::Not(HasSubstr(R"("tie")")));
  EXPECT_THAT(HtmlReport(report), HasSubstr("<td>121 (1.61×?)<"));
}

TEST(Statistics, AgreesWithPublishedTables) {
  EXPECT_NEAR(StudentTail(12.706, 1), 0.05, 1e-4);
  EXPECT_NEAR(StudentTail(2.776, 4), 0.05, 1e-4);
  EXPECT_NEAR(StudentTail(-3.169, 10), 0.01, 1e-4);
  EXPECT_NEAR(StudentTail(1.962, 1000), 0.05, 1e-4);
  // Four degrees of freedom, and a standard error of sqrt(2/3).
  const Difference difference =
      WelchTest(std::vector{1.0, 2.0, 3.0}, std::vector{4.0, 5.0, 6.0});
  EXPECT_EQ(difference.mean, 3);
  EXPECT_NEAR(difference.margin, 2.267, 1e-3);
  EXPECT_NEAR(difference.p, 0.0213, 1e-4);
  const Ratio ratio = RatioTest({10, 100, 1e3}, {1e4, 1e5, 1e6});
  EXPECT_NEAR(ratio.second / ratio.first, 1000, 1e-6);
  EXPECT_NEAR(ratio.uncertainty.value_or(0), 185, 1);  // 10^2.267
  EXPECT_NEAR(ratio.p, 0.0213, 1e-4);
  EXPECT_EQ(RatioTest({0, 0}, {0, 0}).p, 1);
  EXPECT_THAT(HolmCorrected({0.25, 0.125, 0.3125}),
              testing::ElementsAre(0.5, 0.375, 0.5));
}

// Adds rounds that vary by up to 5 %.
void AddNoisyRounds(const std::string& target, double speed, int rounds,
                    Random* random, Report* report) {
  const auto noisy = [random](double value) {
    return value * (0.95 + 0.05 * (random->Fraction() + random->Fraction()));
  };
  for (int i = 0; i < rounds; ++i) {
    report->measurements.push_back(
        {.target = target,
         .workload = "w",
         .metrics = {
             {"throughput", "ops/s", noisy(1000 * speed), Better::kHigher},
             {"p99", "µs", noisy(50 / speed)},
             {"CPU time", "µs/op", noisy(10)}}});
  }
}

std::vector<Verdict> VerdictsAt(double speed, int rounds, Random* random) {
  Report before, after;
  AddNoisyRounds("a", 1, rounds, random, &before);
  AddNoisyRounds("a", speed, rounds, random, &after);
  std::vector<Verdict> verdicts;
  for (const Comparison& row : CompareReports(before, after, {}).value()) {
    verdicts.push_back(row.verdict);
  }
  return verdicts;
}

TEST(Compare, RarelyTakesNoiseForADifference) {
  Random random(1);
  int false_alarms = 0;
  for (int i = 0; i < 200; ++i) {
    if (VerdictsAt(1, 5, &random) != std::vector(3, Verdict::kNoise))
      ++false_alarms;
  }
  EXPECT_LE(false_alarms, 16);  // 10 are expected; without Holm's, 29
}

TEST(Compare, FindsARealDifference) {
  using enum Verdict;
  Random random(1);
  EXPECT_EQ(VerdictsAt(1.1, 5, &random),
            (std::vector{kBetter, kBetter, kNoise}));
  EXPECT_EQ(VerdictsAt(0.9, 5, &random), (std::vector{kWorse, kWorse, kNoise}));
  EXPECT_EQ(VerdictsAt(2, 1, &random), std::vector(3, kTooFewRounds));
}

TEST(Compare, GivesNoVerdictOnWritesThatAreCountedDifferently) {
  const Measurement old{.workload = "w",
                        .metrics = {{"p99", "", 1}, {"written", "", 1}}};
  Report before{.measurements = {old, old}}, after = before;
  for (Measurement& one : after.measurements)
    one.metrics.push_back({"deferred time", "s", 1});
  const auto rows = CompareReports(before, after, {"all"}).value();
  EXPECT_EQ(rows.at(0).verdict, Verdict::kNoise);
  EXPECT_EQ(rows.at(1).verdict, Verdict::kNotComparable);
}

TEST(Compare, DoesNotCallAnUndecidedChangeNoise) {
  const auto text = [](double uncertainty) {
    return TextComparison(
        {{.ratio = {1, 2, uncertainty, 0.1}, .verdict = Verdict::kNoise}});
  };
  EXPECT_THAT(text(1.5), testing::HasSubstr("unclear"));
  EXPECT_THAT(text(2.5), testing::HasSubstr("within noise"));
}

TEST(Winners, NeedMoreThanNoise) {
  Random random(1);
  Report report;
  AddNoisyRounds("a", 1, 5, &random, &report);
  AddNoisyRounds("b", 1, 5, &random, &report);
  AddWinners("", &report);
  AddNoisyRounds("c", 1.5, 5, &random, &report);
  AddWinners("", &report);
  AddWinners("p99", &report);
  EXPECT_THAT(
      report.conclusions,
      testing::ElementsAre(testing::HasSubstr("within the noise"),
                           testing::StartsWith("w: c wins in throughput"),
                           testing::StartsWith("w: c wins in p99")));
}

// A table of results gives its star only to a target that is the best in every
// round. The conclusion below the table must not claim more.
TEST(Winners, AreNeitherReversedByAnOutlierNorSurerThanTheTable) {
  Report report;
  for (int round = 0; round < 40; ++round) {
    for (const auto& [target, latency] :
         {std::pair{"a", round == 0 ? 100.0 : 1.0}, {"b", 2.0}}) {
      report.measurements.push_back({.target = target,
                                     .workload = "w",
                                     .metrics = {{"p99", "µs", latency}}});
    }
  }
  AddWinners("", &report);
  EXPECT_THAT(report.conclusions.at(0),
              testing::StartsWith("w: no winner. a had the best median p99"));
}

TEST(Winners, NameAsNoiseOnlyWhatOverlapsInTheTable) {
  const auto verdict = [](double second) {
    Report report;
    for (const double noise : {1.0, 1.3}) {
      for (const auto& [target, latency] :
           {std::pair{"a", 1.0}, {"b", second}, {"c", 2.0}}) {
        report.measurements.push_back(
            {.target = target,
             .workload = "w",
             .metrics = {{"p99", "µs", latency * noise}}});
      }
    }
    AddWinners("", &report);
    return report.conclusions.at(0);
  };
  EXPECT_THAT(verdict(1.1),
              testing::HasSubstr("to b (1.10×) is within the noise"));
  EXPECT_THAT(verdict(1.5),
              testing::StartsWith("w: a had the best p99 in every round"));
}

Report ReportFullOf(const std::string& text) {
  Recorder recorder;
  recorder.Add(std::chrono::seconds(1), std::chrono::nanoseconds(123'456));
  recorder.Add(std::chrono::seconds(2), std::chrono::nanoseconds(7'654'321));
  Measurement round{.target = text,
                    .workload = text,
                    .all = recorder,
                    .series = {{text, recorder}},
                    .metrics = {{text, text, 1.5}},
                    .checks = {{text, text, false, text}},
                    .curves = {{text, text, {{0, 1}, {1, 2}}}}};
  Report report{text, text, text, text, {{text, text}}, {round, round}, {text}};
  report.measurements[1].target += "2";
  return report;
}

TEST(Reports, KeepTextAsText) {
  const Report report = ReportFullOf("\"><img src=x>\x1b[2J\xff");
  EXPECT_THAT(HtmlReport(report), testing::HasSubstr("&#34;&#62;&#60;img"));
  EXPECT_THAT(HtmlReport(report), testing::Not(testing::HasSubstr("<img")));
  EXPECT_THAT(TextReport(report), testing::Not(testing::HasSubstr("\x1b")));
  EXPECT_TRUE(ParseJsonReport(JsonReport(report)).ok());
}

TEST(Reports, QuoteTheWorstRoundOfACriterion) {
  for (const double limit : {1, 4, 10}) {
    Report report;
    int round = 0;
    for (const int value : {5, 9, 3}) {
      report.measurements.push_back(
          {.round = ++round,
           .checks = {{.name = "fast",
                       .observed = std::to_string(value),
                       .passed = value < limit,
                       .badness = value}}});
    }
    EXPECT_THAT(TextReport(ParseJsonReport(JsonReport(report)).value()),
                testing::HasSubstr("fast: 9 in round 2, the worst"));
  }
}

TEST(Reports, SurviveJson) {
  const std::string json = JsonReport(ReportFullOf("é"));
  EXPECT_EQ(JsonReport(ParseJsonReport(json).value()), json);
  for (const std::string& wrong :
       {json.substr(0, 200), std::string("[]"), std::string("{}")}) {
    EXPECT_EQ(ParseJsonReport(wrong).status().code(), Code::kInvalidArgument);
  }
}

}  // namespace
}  // namespace strata::bench
