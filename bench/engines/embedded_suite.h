#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/engines/suite_rows.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

struct SuiteOptions {
  std::vector<std::string> rows = {"basic"};  // see SuiteRows
  // Values are JSON; otherwise they have the workload's compressibility.
  bool json_values = true;
  // The parent of the cgroup for "scan-low-memory". Empty: that row is skipped.
  std::string cgroup = {};
};

// The workload "embedded": the mean cost of each basic call. Only its sizes,
// batch and compressibility are used.
WorkloadSpec EmbeddedSuiteSpec();
bool IsSuite(const WorkloadSpec& spec);
std::string DescribeEmbeddedSuite(const WorkloadSpec& spec,
                                  const SuiteOptions& suite);
// All of its rows.
SuiteTable EmbeddedSuiteTable();
// The free space that it needs.
uint64_t SuiteSpaceNeeded(const WorkloadSpec& spec, const SuiteOptions& suite);

// Measures the selected rows; bench/README.md defines them. A wrong result
// is DataLoss. Ignores options.sync, and removes options.directory.
// REQUIRES: this process has no other thread
StatusOr<Measurement> RunEmbeddedSuite(const std::string& engine,
                                       const StoreOptions& options,
                                       const WorkloadSpec& spec,
                                       const SuiteOptions& suite, uint64_t seed,
                                       Monitor* monitor);

}  // namespace strata::bench
