#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/measure/cost_meter.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"

namespace strata::bench {

// Runs one pass of a row, and returns the cost of one of its operations.
using TimedPass = std::function<StatusOr<MeanCost>()>;

// A pass that times all of `work`.
TimedPass Timed(uint64_t operations, std::function<Status()> work);

// A row of a benchmark. Its result is the median of its passes.
struct TimedRow {
  std::string name = {};
  const char* unit = "µs";
  double MeanCost::* clock = &MeanCost::seconds;  // the time that it reports
  size_t passes = 1;
  // If set, a pass after the first starts only while this returns true.
  std::function<bool()> has_time = {};
  std::function<Status()> warm_up = {};  // once; optional and not timed
  std::function<Status()> prepare = {};  // before each pass; likewise
  TimedPass pass = {};
};

// A row's place and unit in a report that has its own order.
struct ListedRow {
  const char* name;
  const char* unit = "µs";
  Better better = Better::kLower;
};

// Returns the median cost of the row's passes. Stops at the first error, or
// after the pass during which the user interrupts.
StatusOr<MeanCost> MedianCost(const TimedRow& row, const Monitor& monitor);

// Runs the rows of one round on one target, and holds their results.
// RunExperiment repeats the rounds. Used by one thread.
class RowRunner {
 public:
  explicit RowRunner(Monitor* monitor) : monitor_(monitor) {}

  // Shows the row's name, measures it, and records the result.
  Status Run(const TimedRow& row);
  // Runs them in order, until one fails.
  Status RunAll(const std::vector<TimedRow>& rows);

  // Records a result that the caller has measured, in seconds or bytes.
  void Set(const std::string& row, double value, const char* unit = "µs",
           Better better = Better::kLower);
  // Runs `work` in a forked process, and keeps what it records there. With a
  // `cgroup`, as RunWithMemoryLimit does. REQUIRES: this process has no other
  // thread
  Status SetInChild(const std::function<Status()>& work,
                    const std::string& cgroup = "", uint64_t limit_bytes = 0);

  // The results in their units, in the order in which they were recorded.
  std::vector<Metric> Metrics() const;
  // Those of `rows` that have a result, in the list's order and units. The
  // suffix "-cpu" selects the CPU times of the rows that were run.
  std::vector<Metric> ListedMetrics(std::span<const ListedRow> rows,
                                    const std::string& suffix = "") const;

 private:
  Monitor* const monitor_;
  std::vector<Metric> recorded_;
  std::map<std::string, double> values_;  // in seconds or bytes
};

}  // namespace strata::bench
