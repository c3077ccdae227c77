#include "bench/report/summary.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/format.h"
#include "bench/measure/format.h"
#include "bench/measure/statistics.h"

namespace strata::bench {
namespace {

template <typename Named>
Named& FindOrAdd(std::vector<Named>* all, const std::string& name) {
  const auto found = std::ranges::find(*all, name, &Named::name);
  return found != all->end() ? *found : all->emplace_back(Named{.name = name});
}

void AddValue(const Metric& metric, TargetSummary* target) {
  MetricSummary& summary = FindOrAdd(&target->metrics, metric.name);
  summary.unit = metric.unit;
  summary.better = metric.better;
  summary.values.push_back(metric.value);
}

void AddRound(const Measurement& round, bool several, TargetSummary* target) {
  target->rounds.push_back(&round);
  for (const Metric& metric : round.metrics) AddValue(metric, target);
  for (const Series& series : round.series) {
    const Histogram& latency = series.recorder.latency();
    for (const auto& [suffix, fraction] :
         {std::pair{" p50", 0.5}, {" p99", 0.99}}) {
      const std::string name = series.name + suffix;
      if (latency.total() == 0 || round.Find(name) != nullptr) continue;
      AddValue(
          {name, "µs", static_cast<double>(latency.Quantile(fraction)) / 1000},
          target);
    }
  }
  for (Check check : round.checks) {
    if (several && (check.badness || !check.passed)) {
      check.observed.append(" in round ").append(std::to_string(round.round));
      if (check.badness) check.observed += ", the worst";
    }
    const auto kept =
        std::ranges::find(target->checks, check.name, &Check::name);
    if (kept == target->checks.end()) {
      target->checks.push_back(check);
    } else if (check.passed == kept->passed ? check.badness > kept->badness
                                            : kept->passed) {
      *kept = check;
    }
  }
}

// The results for this metric whose rounds overlap with those of the best
// median, the best first.
std::vector<const MetricSummary*> LeadersIn(
    const MetricSummary& metric, const std::vector<TargetSummary>& targets) {
  std::vector<const MetricSummary*> row;
  for (const TargetSummary& target : targets) {
    const MetricSummary* const cell = target.Find(metric.name);
    if (cell == nullptr) continue;
    if (cell->values.size() < 2) return {};
    row.push_back(cell);
  }
  if (row.size() < 2 || metric.better == Better::kNeither) return {};
  std::ranges::stable_sort(row, {}, [&metric](const MetricSummary* cell) {
    return metric.better == Better::kHigher ? -cell->median() : cell->median();
  });
  std::erase_if(row, [best = row[0]](const MetricSummary* cell) {
    return cell->min() > best->max() || best->min() > cell->max();
  });
  return row;
}

}  // namespace

double MetricSummary::median() const { return Median(values); }
double MetricSummary::min() const { return std::ranges::min(values); }
double MetricSummary::max() const { return std::ranges::max(values); }

std::string MetricSummary::Title() const {
  return unit.empty() ? name : Format("{}, {}", name, unit);
}

std::string MetricSummary::Spread() const {
  if (values.size() < 2 || median() == 0) return "";
  return "±" +
         FormatNumber(std::round(50 * (max() - min()) / std::abs(median()))) +
         "%";
}

const MetricSummary* TargetSummary::Find(std::string_view metric) const {
  const auto found = std::ranges::find(metrics, metric, &MetricSummary::name);
  return found == metrics.end() ? nullptr : &*found;
}

std::vector<const MetricSummary*> WorkloadSummary::Metrics() const {
  std::vector<const MetricSummary*> all;
  for (const TargetSummary& target : targets) {
    for (const MetricSummary& metric : target.metrics) {
      if (std::ranges::count(all, metric.name, &MetricSummary::name) == 0) {
        all.push_back(&metric);
      }
    }
  }
  return all;
}

Standing WorkloadSummary::StandingOf(const MetricSummary& metric) const {
  constexpr double kTiedRatio = 1.1;
  const std::vector<const MetricSummary*> leaders = LeadersIn(metric, targets);
  if (std::ranges::count(leaders, &metric) == 0) return Standing::kNone;
  if (leaders.size() == 1) return Standing::kBest;
  const double best = leaders[0]->median();
  const double other = (&metric == leaders[0] ? leaders[1] : &metric)->median();
  return std::max(best, other) <= kTiedRatio * std::min(best, other)
             ? Standing::kTied
             : Standing::kUncertain;
}

std::string WorkloadSummary::UncertainRatio(const MetricSummary& metric) const {
  const MetricSummary* const best = LeadersIn(metric, targets).at(0);
  if (best == &metric || best->median() == 0) return "?";
  return FormatNumber(metric.median() / best->median()) + "×?";
}

std::vector<WorkloadSummary> Summarize(const Report& report) {
  const bool several =
      std::ranges::any_of(report.measurements,
                          [](const Measurement& one) { return one.round > 1; });
  std::vector<WorkloadSummary> workloads;
  for (const Measurement& round : report.measurements) {
    WorkloadSummary& workload = FindOrAdd(&workloads, round.workload);
    AddRound(round, several, &FindOrAdd(&workload.targets, round.target));
  }
  return workloads;
}

bool AllChecksPassed(const Report& report) {
  return std::ranges::all_of(report.measurements, [](const Measurement& round) {
    return std::ranges::all_of(round.checks, &Check::passed);
  });
}

}  // namespace strata::bench
