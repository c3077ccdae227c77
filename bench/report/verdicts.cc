#include "bench/report/verdicts.h"

#include <algorithm>
#include <set>
#include <span>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/measure/format.h"
#include "bench/measure/statistics.h"
#include "bench/report/loads.h"
#include "bench/report/summary.h"

namespace strata::bench {
namespace {

struct Contender {
  std::string name;
  const MetricSummary* metric = nullptr;

  // Targets are ranked by their median, because that is what the table shows.
  double median() const { return metric->median(); }
};

bool IsBetterInEachRound(const MetricSummary& ours,
                         const MetricSummary& theirs) {
  return ours.better == Better::kHigher ? ours.min() > theirs.max()
                                        : ours.max() < theirs.min();
}

// `ranked` has two or more contenders, the best first.
std::string Winner(const std::vector<Contender>& ranked) {
  const Contender& best = ranked[0];
  const std::string& metric = best.metric->name;
  if (best.metric->better == Better::kNeither) {
    return Format("no winner, because the table does not rank {}.", metric);
  }
  // The best was chosen after the fact, so every pair counts as a comparison.
  const size_t pairs = ranked.size() * (ranked.size() - 1) / 2;
  // Both lists hold targets that the best one has not clearly beaten. Those in
  // `behind` were worse in every round, and are named only if no target
  // overlaps with the best one.
  std::vector<std::string> overlapping, behind;
  for (const Contender& other : std::span(ranked).subspan(1)) {
    if (other.metric->values.size() < 2 || best.metric->values.size() < 2) {
      return Format(
          "{} had the best {}, but one round cannot tell a difference from "
          "noise.",
          best.name, metric);
    }
    if (Beats(*best.metric, *other.metric, pairs)) continue;
    std::string name = other.name;
    if (best.median() != 0) {
      name += Format(" ({}×)", FormatNumber(other.median() / best.median()));
    }
    (IsBetterInEachRound(*best.metric, *other.metric) ? behind : overlapping)
        .push_back(std::move(name));
  }
  if (!overlapping.empty()) {
    return Format(
        "no winner. {} had the best median {}, but the difference to {} is "
        "within the noise. More --rounds may decide it.",
        best.name, metric, Join(overlapping, ", "));
  }
  if (!behind.empty()) {
    return Format(
        "{} had the best {} in every round, but these are too few to rule out "
        "that {} lost by chance. More --rounds may decide it.",
        best.name, metric, Join(behind, ", "));
  }
  const Contender& second = ranked[1];
  const std::string ratio =
      second.median() == 0
          ? ""
          : Format(", with {} times that of {}",
                   FormatNumber(best.median() / second.median()), second.name);
  return Format("{} wins in {}{}.", best.name, metric, ratio);
}

bool IsSelected(const std::string& metric, const TargetSummary& target,
                const std::vector<std::string>& selection) {
  if (!selection.empty()) {
    return std::ranges::any_of(selection, [&](const std::string& name) {
      return name == "all" || Lower(name) == Lower(metric);
    });
  }
  const std::vector<std::string> usual = {"throughput", "p99", "CPU time"};
  return std::ranges::count(usual, metric) > 0 ||
         std::ranges::none_of(usual, [&](const std::string& name) {
           return target.Find(name) != nullptr;
         });
}

// The verdict is the one that holds if the difference proves significant.
Comparison CompareMetric(const MetricSummary& before,
                         const MetricSummary& after) {
  Comparison row{.metric = before.Title(),
                 .ratio = {Mean(before.values), Mean(after.values)}};
  if (before.values.size() < 2 || after.values.size() < 2) return row;
  row.ratio = RatioTest(before.values, after.values);
  const bool improved = (row.ratio.second > row.ratio.first) ==
                        (before.better == Better::kHigher);
  row.verdict = before.better == Better::kNeither ? Verdict::kChanged
                : improved                        ? Verdict::kBetter
                                                  : Verdict::kWorse;
  return row;
}

// Reports without "deferred time" did not wait for an engine's compactions.
bool CountsDifferently(const std::string& metric, const TargetSummary& a,
                       const TargetSummary& b) {
  const std::set<std::string> settled = {"written", "write amp", "disk",
                                         "space amp"};
  return settled.contains(metric) && (a.Find("deferred time") == nullptr) !=
                                         (b.Find("deferred time") == nullptr);
}

void CompareWorkload(const WorkloadSummary& before,
                     const WorkloadSummary& after,
                     const std::vector<std::string>& selection,
                     const std::string& load_difference,
                     std::vector<Comparison>* rows) {
  const bool single = before.targets.size() == 1 && after.targets.size() == 1;
  for (const TargetSummary& a : before.targets) {
    const auto b =
        single ? after.targets.begin()
               : std::ranges::find(after.targets, a.name, &TargetSummary::name);
    if (b == after.targets.end()) continue;
    for (const MetricSummary& metric : a.metrics) {
      const MetricSummary* const other = b->Find(metric.name);
      if (other == nullptr || !IsSelected(metric.name, a, selection)) continue;
      Comparison& row = rows->emplace_back(CompareMetric(metric, *other));
      row.workload = before.name;
      row.target =
          a.name == b->name ? a.name : Format("{} to {}", a.name, b->name);
      if (CountsDifferently(metric.name, a, *b))
        row.obstacle =
            "only one run counts the writes and space of deferred compactions";
      if (!load_difference.empty())
        row.obstacle = Format("the load differs: {}", load_difference);
      if (row.obstacle.empty()) continue;
      row.ratio = {row.ratio.first, row.ratio.second};
      row.verdict = Verdict::kNotComparable;
    }
  }
}

// A mistyped name must not pass as a metric that has not changed.
Status CheckMetricNames(const std::vector<std::string>& names,
                        const std::vector<WorkloadSummary>& workloads) {
  std::set<std::string> known = {"all"};
  for (const WorkloadSummary& workload : workloads) {
    for (const MetricSummary* metric : workload.Metrics()) {
      known.insert(Lower(metric->name));
    }
  }
  for (const std::string& name : names) {
    if (known.contains(Lower(name))) continue;
    return InvalidArgumentError(
        Format("--metric: the second report has no metric {}; name a row of "
               "its tables",
               Quoted(name)));
  }
  return Status::Ok();
}

}  // namespace

bool Beats(const MetricSummary& ours, const MetricSummary& theirs,
           size_t comparisons) {
  return ours.better != Better::kNeither && ours.values.size() >= 2 &&
         theirs.values.size() >= 2 && IsBetterInEachRound(ours, theirs) &&
         RatioTest(ours.values, theirs.values).p <
             kSignificance / static_cast<double>(comparisons);
}

void AddWinners(const std::string& metric, Report* report) {
  if (report->interrupted) return;  // the best target may be missing
  for (const WorkloadSummary& workload : Summarize(*report)) {
    const auto metrics = workload.Metrics();
    if (metrics.empty() || workload.targets.size() < 2) continue;
    const std::string name = metric.empty() ? metrics[0]->name : metric;
    std::vector<Contender> ranked;
    for (const TargetSummary& target : workload.targets) {
      const MetricSummary* const found = target.Find(name);
      if (found != nullptr) ranked.push_back({target.name, found});
    }
    std::ranges::stable_sort(ranked, {}, [](const Contender& one) {
      return one.metric->better == Better::kHigher ? -one.median()
                                                   : one.median();
    });
    report->conclusions.push_back(
        Format("{}: {}", workload.name,
               ranked.size() < 2
                   ? Format("{} is not a metric of its table.", Quoted(name))
                   : Winner(ranked)));
  }
}

StatusOr<std::vector<Comparison>> CompareReports(
    const Report& before, const Report& after,
    const std::vector<std::string>& metrics) {
  const std::vector<WorkloadSummary> later = Summarize(after);
  RETURN_IF_ERROR(CheckMetricNames(metrics, later));
  std::vector<Comparison> rows;
  for (const WorkloadSummary& workload : Summarize(before)) {
    const auto other =
        std::ranges::find(later, workload.name, &WorkloadSummary::name);
    if (other == later.end()) continue;
    CompareWorkload(workload, *other, metrics,
                    LoadDifference(before, after, workload.name), &rows);
  }
  if (rows.empty()) {
    return InvalidArgumentError(
        "the reports have no workload, target and metric in common; compare "
        "two runs of the same workloads, and check --metric");
  }
  std::vector<Comparison*> tested;
  std::vector<double> p_values;
  for (Comparison& row : rows) {
    if (!row.tested()) continue;
    tested.push_back(&row);
    p_values.push_back(row.ratio.p);
  }
  p_values = HolmCorrected(p_values);
  for (size_t i = 0; i < tested.size(); ++i) {
    tested[i]->ratio.p = p_values[i];
    if (p_values[i] >= kSignificance) tested[i]->verdict = Verdict::kNoise;
  }
  return rows;
}

}  // namespace strata::bench
