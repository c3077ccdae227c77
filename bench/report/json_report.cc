#include "bench/report/json_report.h"

#include <algorithm>
#include <chrono>
#include <exception>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "base/cli/encoding.h"
#include "base/format.h"
#include "bench/report/summary.h"

namespace strata::bench {
namespace {

using ReportJson = nlohmann::ordered_json;

constexpr char kJsonFormat[] = "stratabench 1";
constexpr char kNotAReport[] = "not a report of stratabench --json: ";
constexpr const char* kBetterNames[] = {"lower", "higher", "neither"};

template <typename Items, typename Convert>
ReportJson ToArray(const Items& items, Convert convert) {
  ReportJson array = ReportJson::array();
  for (const auto& item : items) array.push_back(convert(item));
  return array;
}

ReportJson RecorderToJson(const Recorder& recorder) {
  return {{"operations", recorder.operations()},
          {"errors", recorder.errors()},
          {"max_ns", recorder.latency().max()},
          {"histogram", ToArray(recorder.latency().Bins(),
                                [](const Histogram::Bin& bin) {
                                  return ReportJson{bin.nanoseconds, bin.count};
                                })},
          {"step_ns", recorder.step().count()},
          {"timeline",
           ToArray(recorder.timeline(), [](const Recorder::Interval& interval) {
             return ReportJson{interval.operations(), interval.slowest_ns(),
                               interval.p99_ns()};
           })}};
}

ReportJson MeasurementToJson(const Measurement& round) {
  const auto metric = [](const Metric& one) -> ReportJson {
    return {{"name", one.name},
            {"unit", one.unit},
            {"value", one.value},
            {"better", kBetterNames[static_cast<int>(one.better)]}};
  };
  const auto check = [](const Check& one) -> ReportJson {
    ReportJson json = {{"name", one.name},
                       {"observed", one.observed},
                       {"passed", one.passed},
                       {"reason", one.reason}};
    if (one.badness) json["badness"] = *one.badness;
    return json;
  };
  const auto series = [](const Series& one) {
    ReportJson json = RecorderToJson(one.recorder);
    json["name"] = one.name;
    return json;
  };
  const auto curve = [](const Curve& one) -> ReportJson {
    return {{"name", one.name}, {"unit", one.unit}, {"points", one.points}};
  };
  return {{"workload", round.workload},
          {"target", round.target},
          {"round", round.round},
          {"seconds", round.seconds},
          {"metrics", ToArray(round.metrics, metric)},
          {"checks", ToArray(round.checks, check)},
          {"all", RecorderToJson(round.all)},
          {"series", ToArray(round.series, series)},
          {"curves", ToArray(round.curves, curve)},
          {"notes", round.notes}};
}

ReportJson SummaryToJson(const Report& report) {
  ReportJson array = ReportJson::array();
  for (const WorkloadSummary& workload : Summarize(report)) {
    for (const TargetSummary& target : workload.targets) {
      ReportJson metrics = ReportJson::object();
      for (const MetricSummary& metric : target.metrics) {
        metrics[metric.name] = {{"unit", metric.unit},
                                {"median", metric.median()},
                                {"min", metric.min()},
                                {"max", metric.max()}};
        const Standing standing = workload.StandingOf(metric);
        if (standing == Standing::kNone) continue;
        metrics[metric.name]["standing"] = standing == Standing::kBest ? "best"
                                           : standing == Standing::kTied
                                               ? "tie"
                                               : "uncertain";
      }
      array.push_back({{"workload", workload.name},
                       {"target", target.name},
                       {"metrics", std::move(metrics)}});
    }
  }
  return array;
}

// The functions below throw if a field is missing or has the wrong type.

Recorder RecorderFromJson(const ReportJson& json) {
  Histogram latency;
  for (const ReportJson& bin : json.at("histogram")) {
    latency.Add(bin.at(0), bin.at(1));
  }
  latency.Add(json.at("max_ns"), 0);  // restores the exact maximum
  std::vector<Recorder::Interval> timeline;
  for (const ReportJson& interval : json.at("timeline")) {
    timeline.emplace_back(
        interval.at(0).get<uint64_t>(), interval.at(1).get<uint64_t>(),
        interval.size() > 2 ? interval.at(2).get<uint64_t>() : 0);
  }
  const Duration step =
      std::clamp<Duration>(Duration(json.at("step_ns").get<int64_t>()),
                           Duration(1), std::chrono::hours(1000));
  return {std::move(latency), std::move(timeline), step, json.at("errors")};
}

Measurement MeasurementFromJson(const ReportJson& json) {
  Measurement round{.target = json.at("target"),
                    .workload = json.at("workload"),
                    .round = json.at("round"),
                    .seconds = json.at("seconds"),
                    .all = RecorderFromJson(json.at("all"))};
  for (const ReportJson& series : json.at("series")) {
    round.series.push_back({series.at("name"), RecorderFromJson(series)});
  }
  for (const ReportJson& metric : json.at("metrics")) {
    if (metric.at("value").is_null()) continue;  // it was not finite
    const std::string better = metric.at("better");
    round.metrics.push_back({metric.at("name"), metric.at("unit"),
                             metric.at("value"),
                             better == "lower"    ? Better::kLower
                             : better == "higher" ? Better::kHigher
                                                  : Better::kNeither});
  }
  for (const ReportJson& check : json.at("checks")) {
    round.checks.push_back({check.at("name"), check.at("observed"),
                            check.at("passed"), check.at("reason")});
    if (check.contains("badness") && check.at("badness").is_number()) {
      round.checks.back().badness = check.at("badness").get<double>();
    }
  }
  for (const ReportJson& curve : json.at("curves")) {
    round.curves.push_back({curve.at("name"), curve.at("unit")});
    curve.at("points").get_to(round.curves.back().points);
  }
  if (json.contains("notes")) json.at("notes").get_to(round.notes);
  return round;
}

StatusOr<Report> ReportFromJson(const ReportJson& json) {
  if (!json.is_object() || json.value("format", "") != kJsonFormat) {
    return InvalidArgumentError(
        Format("{}its format is not {}", kNotAReport, kJsonFormat));
  }
  Report report{.title = json.at("title"),
                .command = json.at("command"),
                .date = json.at("date"),
                .machine = json.at("machine"),
                .interrupted = json.value("interrupted", false)};
  for (const ReportJson& setting : json.at("settings")) {
    report.settings.push_back({setting.at("name"), setting.at("value")});
  }
  for (const ReportJson& conclusion : json.at("conclusions")) {
    report.conclusions.push_back(conclusion);
  }
  for (const ReportJson& round : json.at("measurements")) {
    report.measurements.push_back(MeasurementFromJson(round));
  }
  return report;
}

}  // namespace

std::string JsonReport(const Report& report) {
  const auto setting = [](const Setting& one) -> ReportJson {
    return {{"name", one.name}, {"value", one.value}};
  };
  const ReportJson json = {
      {"format", kJsonFormat},
      {"title", report.title},
      {"command", report.command},
      {"date", report.date},
      {"machine", report.machine},
      {"interrupted", report.interrupted},
      {"settings", ToArray(report.settings, setting)},
      {"conclusions", report.conclusions},
      {"summary", SummaryToJson(report)},
      {"measurements", ToArray(report.measurements, MeasurementToJson)}};
  return json.dump(-1, ' ', false, ReportJson::error_handler_t::replace) + "\n";
}

StatusOr<Report> ParseJsonReport(std::string_view bytes) {
  try {
    return ReportFromJson(ReportJson::parse(text::DecodeText(bytes)));
  } catch (const ReportJson::parse_error& error) {
    std::string message = kNotAReport;
    message.append("invalid JSON at byte ").append(std::to_string(error.byte));
    return InvalidArgumentError(message);
  } catch (const std::exception&) {
    std::string message = kNotAReport;
    message.append("a field is missing or has the wrong type");
    return InvalidArgumentError(message);
  }
}

}  // namespace strata::bench
