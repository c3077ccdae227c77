#ifndef STRATA_BENCH_ENGINES_EMBEDDED_SUITE_H_
#define STRATA_BENCH_ENGINES_EMBEDDED_SUITE_H_

#include <cstdint>
#include <string>

#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

// The workload "embedded": the mean cost of each basic call, from one thread.
// Only its sizes, batch and compressibility are used.
WorkloadSpec EmbeddedSuiteSpec();
std::string DescribeEmbeddedSuite(const WorkloadSpec& spec);

// Returns the metrics get, put, put-batch, put-sync, scan (µs for each key),
// scan-memory (MiB), create and reopen (ms). Every read is verified. Ignores
// options.sync, and removes options.directory.
StatusOr<Measurement> RunEmbeddedSuite(const std::string& engine,
                                       const StoreOptions& options,
                                       const WorkloadSpec& spec, uint64_t seed,
                                       Monitor* monitor);

}  // namespace strata::bench

#endif  // STRATA_BENCH_ENGINES_EMBEDDED_SUITE_H_
