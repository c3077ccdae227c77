#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "bench/measure/result.h"
#include "bench/measure/statistics.h"
#include "bench/report/summary.h"

namespace strata::bench {

// Returns whether `ours` beats `theirs` by more than the noise, allowing for
// the total number of `comparisons`. `ours` must also be better in every round.
// The tables of results require that for their star too, so no verdict
// contradicts the table above it.
bool Beats(const MetricSummary& ours, const MetricSummary& theirs,
           size_t comparisons);

// Adds a conclusion for each workload with several targets: which one won in
// `metric`, or which ones are within the noise of the best. An empty `metric`
// is each workload's first.
void AddWinners(const std::string& metric, Report* report);

enum class Verdict {
  kTooFewRounds,
  kNoise,
  kBetter,
  kWorse,
  kChanged,
  kNotComparable
};

// One metric in two reports.
struct Comparison {
  std::string workload = {};
  std::string target = {};
  std::string metric = {};  // with its unit
  Ratio ratio = {};         // its p is corrected for the number of comparisons
  Verdict verdict = Verdict::kTooFewRounds;
  std::string obstacle = {};  // for kNotComparable: why

  bool tested() const {
    return verdict != Verdict::kTooFewRounds &&
           verdict != Verdict::kNotComparable;
  }
};

// Compares the targets of the same name in the workloads of the same name. If
// each report has one target, their names may differ. Without `metrics` it uses
// throughput, p99 and CPU time, or all metrics of a workload that has none of
// those; "all" selects all. Fails if they have nothing in common. A workload
// whose load differs gets no verdict.
StatusOr<std::vector<Comparison>> CompareReports(
    const Report& before, const Report& after,
    const std::vector<std::string>& metrics);

}  // namespace strata::bench
