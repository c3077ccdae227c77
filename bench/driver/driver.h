#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "bench/driver/drive_options.h"
#include "bench/driver/target.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

// Runs one round: opens the target, loads it, warms up, measures, reads a
// sample of the keys back, and closes the target. Every read is verified; a
// wrong result is DataLoss. The concurrency is that of `spec`.
// REQUIRES: `spec` is valid
StatusOr<Measurement> RunRound(const TargetSpec& target,
                               const WorkloadSpec& spec,
                               const DriveOptions& options, Monitor* monitor);

// Opens the target, loads it as RunRound would, and closes it.
Status LoadTarget(const TargetSpec& target, const WorkloadSpec& spec,
                  uint64_t data_seed, Monitor* monitor);

// The rows of the table for such a round on an embedded engine.
std::vector<std::string> MetricNames(const WorkloadSpec& spec,
                                     const DriveOptions& options);

}  // namespace strata::bench
