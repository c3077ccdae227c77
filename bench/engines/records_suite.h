#ifndef STRATA_BENCH_ENGINES_RECORDS_SUITE_H_
#define STRATA_BENCH_ENGINES_RECORDS_SUITE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"
#include "bench/workloads/records.h"

// The workload "embedded" on a user's own records (--data).
namespace strata::bench {

// Returns InvalidArgument unless there is a name, and each is a row or "all".
Status ValidateRecordsRows(const std::vector<std::string>& rows);
std::string DescribeRecordsSuite(const Records& records);
// The free space that it needs.
uint64_t RecordsSpaceNeeded(const Records& records);

// Measures `rows`, which docs/stratabench.md defines. A wrong result is
// DataLoss. Ignores options.sync, and removes options.directory.
StatusOr<Measurement> RunRecordsSuite(const std::string& engine,
                                      const StoreOptions& options,
                                      const Records& records,
                                      const std::vector<std::string>& rows,
                                      uint64_t seed, Monitor* monitor);

}  // namespace strata::bench

#endif  // STRATA_BENCH_ENGINES_RECORDS_SUITE_H_
