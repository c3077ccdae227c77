#pragma once

#include "base/status.h"
#include "bench/engines/records_round.h"
#include "bench/measure/row_runner.h"

namespace strata::bench {

// Verifies the loaded store, and measures the selected rows of reads: repeated,
// first, and from the disk. Only child processes open the store.
// REQUIRES: this process has no other thread
Status MeasureRecordsReads(const RecordsRound& round, RowRunner* runner);

// Returns the seconds of a repeated get through `reader`.
StatusOr<double> TimeRepeatedGets(const RecordsRound& round,
                                  StoreReader* reader);

}  // namespace strata::bench
