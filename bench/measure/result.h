#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "bench/measure/recorder.h"

namespace strata::bench {

enum class Better { kLower, kHigher, kNeither };

// One number of a measurement. Tables, reports and comparisons show every
// metric, so a workload adds a column by adding one.
struct Metric {
  std::string name = {};  // "CPU time"; unique in its measurement
  std::string unit = {};  // "µs/op"; may be empty
  double value = 0;       // finite
  Better better = Better::kLower;
};

// A criterion that a measurement must meet. If it fails in any round, the
// command reports that and exits with status 2.
struct Check {
  std::string name = {};      // "p99 under 50 ms"
  std::string observed = {};  // "12.3 ms"
  bool passed = false;
  std::string reason = {};  // why it matters; may be empty
  // Orders the rounds: reports quote the highest. Not set if `observed` is no
  // quantity.
  std::optional<double> badness = {};
};

// The latencies of one kind of operation, such as "update" or "watch lag".
struct Series {
  std::string name = {};
  Recorder recorder = {};
};

// A quantity over time, such as the size of the database.
struct Curve {
  std::string name = {};
  std::string unit = {};
  // Seconds and values; none is negative.
  std::vector<std::pair<double, double>> points = {};
};

// One round of one workload on one target.
struct Measurement {
  std::string target = {};
  std::string workload = {};
  int round = 0;       // from 1; RunExperiment sets it
  double seconds = 0;  // without the warm-up
  // All operations; empty if the workload has only metrics.
  Recorder all = {};
  // Shown in addition. They need not be part of `all`.
  std::vector<Series> series = {};
  // The first is the one by which targets are ranked.
  std::vector<Metric> metrics = {};
  std::vector<Check> checks = {};
  std::vector<Curve> curves = {};
  // Why a metric is missing. RunExperiment adds these to the conclusions.
  std::vector<std::string> notes = {};

  // Null if there is no such metric.
  const Metric* Find(std::string_view name) const;
};

// Appends the metrics "throughput" (ops/s), "p50", "p90", "p99", "p99.9" and
// "max" (µs), and "errors" if there were any. They are computed from `all` and
// `seconds`.
void AddLatencyMetrics(Measurement* measurement);

// Keeps tables and verdicts from ranking the metrics of bytes written, and adds
// a note that says why. Use it if the bytes were counted for the process and
// not for the device, which can overstate them.
void LeaveWritesUnjudged(Measurement* measurement);

// A named line of text: {"durability", "every write is synced"}.
struct Setting {
  std::string name = {};
  std::string value = {};
};

// Everything that a command prints and writes.
struct Report {
  std::string title = {};
  // RunExperiment and Publish set these three.
  std::string command = {};
  std::string date = {};
  std::string machine = {};
  // The method: the load, the client, and each target's options.
  std::vector<Setting> settings = {};
  std::vector<Measurement> measurements = {};
  // Sentences that answer the command's question. One that begins with a space
  // is a line of code, which is not wrapped.
  std::vector<std::string> conclusions = {};
  // The measurements are only those that were complete at an interrupt or an
  // error.
  bool interrupted = false;
  Status error = {};  // what ended it; the files have it as a conclusion
};

}  // namespace strata::bench
