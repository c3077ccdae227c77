#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "bench/measure/result.h"

namespace strata::bench {

// One metric over all rounds.
struct MetricSummary {
  std::string name = {};
  std::string unit = {};
  Better better = Better::kLower;
  std::vector<double> values = {};  // not empty

  double median() const;
  double min() const;
  double max() const;
  std::string Title() const;  // "p99, µs"
  // Half the range, relative to the median: "±3%". Empty for one round.
  std::string Spread() const;
};

struct TargetSummary {
  std::string name = {};
  std::vector<const Measurement*> rounds = {};
  // Those of the rounds, and the p50 and p99 of each series.
  std::vector<MetricSummary> metrics = {};
  // Each as in its worst round.
  std::vector<Check> checks = {};

  // Null if there is no such metric.
  const MetricSummary* Find(std::string_view metric) const;
};

enum class Standing {
  kNone,  // behind, or not ranked
  kBest,  // each of its rounds beats every round of the other targets
  // Its rounds overlap with the leader's, and their medians are within a tenth.
  // The leader, which has the best median, is compared with the runner-up.
  kTied,
  kUncertain,  // as kTied, but the medians are further apart
};

struct WorkloadSummary {
  std::string name = {};
  std::vector<TargetSummary> targets = {};

  // One for each name that any target has.
  std::vector<const MetricSummary*> Metrics() const;
  // Of one target's `metric`. A single round has no spread, and is not ranked.
  Standing StandingOf(const MetricSummary& metric) const;
  // For kUncertain: its ratio to the best median, as in "1.61×?". The leader
  // has only "?".
  std::string UncertainRatio(const MetricSummary& metric) const;
};

// Groups the measurements, in the order of their first appearance. The result
// points into `report`.
std::vector<WorkloadSummary> Summarize(const Report& report);

bool AllChecksPassed(const Report& report);

}  // namespace strata::bench
