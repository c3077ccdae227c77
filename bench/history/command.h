#ifndef STRATA_BENCH_HISTORY_COMMAND_H_
#define STRATA_BENCH_HISTORY_COMMAND_H_

#include "bench/commands/run.h"

namespace strata::bench {

// Adds the workload `history`.
RunExtension WithHistoryWorkload(RunExtension extension);

}  // namespace strata::bench

#endif  // STRATA_BENCH_HISTORY_COMMAND_H_
