#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/engines/records_round.h"
#include "bench/measure/result.h"
#include "bench/workloads/records.h"

// The workload "embedded" on a user's own records (--data).
namespace strata::bench {

// Returns InvalidArgument unless there is a name, and each is a row or "all",
// or the only one is "low-memory".
Status ValidateRecordsRows(const std::vector<std::string>& rows);
std::string DescribeRecordsSuite(const Records& records);
// The free space that it needs.
uint64_t RecordsSpaceNeeded(const Records& records);

// Measures the round's rows. A wrong result is DataLoss. Removes the store's
// directory. REQUIRES: this process has no other thread
StatusOr<Measurement> RunRecordsSuite(const RecordsRound& round);

}  // namespace strata::bench
