#include "bench/measure/result.h"

#include <utility>

namespace strata::bench {

const Metric* Measurement::Find(std::string_view name) const {
  for (const Metric& metric : metrics) {
    if (metric.name == name) return &metric;
  }
  return nullptr;
}

void AddLatencyMetrics(Measurement* measurement) {
  const Recorder& all = measurement->all;
  std::vector<Metric>& metrics = measurement->metrics;
  const double seconds = measurement->seconds;
  metrics.push_back(
      {"throughput", "ops/s",
       seconds > 0 ? static_cast<double>(all.operations()) / seconds : 0,
       Better::kHigher});
  for (const auto& [name, fraction] : {std::pair{"p50", 0.5},
                                       {"p90", 0.9},
                                       {"p99", 0.99},
                                       {"p99.9", 0.999},
                                       {"max", 1.0}}) {
    metrics.push_back(
        {name, "µs",
         static_cast<double>(all.latency().Quantile(fraction)) / 1000});
  }
  if (all.errors() > 0) {
    metrics.push_back({"errors", "", static_cast<double>(all.errors())});
  }
}

void LeaveWritesUnjudged(Measurement* measurement) {
  bool any = false;
  for (Metric& metric : measurement->metrics) {
    if (!metric.name.contains("written") && metric.name != "write amp") {
      continue;
    }
    metric.better = Better::kNeither;
    any = true;
  }
  if (!any) return;
  measurement->notes.emplace_back(
      "--dir is not on a block device, so the bytes written are the process's "
      "own count. That can be several times too high, and is not ranked.");
}

}  // namespace strata::bench
