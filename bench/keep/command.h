#ifndef STRATA_BENCH_KEEP_COMMAND_H_
#define STRATA_BENCH_KEEP_COMMAND_H_

#include "bench/commands/run.h"

namespace strata::bench {

// Adds the workloads `keep-reads`, `keep-pods`, `keep-year` and `revert`.
RunExtension WithKeepWorkloads(RunExtension extension);

}  // namespace strata::bench

#endif  // STRATA_BENCH_KEEP_COMMAND_H_
