#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"

namespace strata::bench {

struct KeepRound {
  std::string directory = {};  // of a new store
  bool has_rule = false;
  uint64_t keys = 1;
  uint64_t writes = 1;
  Monitor* monitor = nullptr;
};

// Each function runs one round of a benchmark of kept history.
// docs/stratabench.md defines the workloads, and bench/README.md the metrics.
// If the store returns a wrong result, the error is DataLoss.
StatusOr<std::vector<Metric>> RunKeptReads(const KeepRound& round);
StatusOr<std::vector<Metric>> RunKeptPods(const KeepRound& round);
StatusOr<std::vector<Metric>> RunKeptYear(const KeepRound& round);

}  // namespace strata::bench
