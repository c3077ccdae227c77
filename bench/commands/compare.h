#ifndef STRATA_BENCH_COMMANDS_COMPARE_H_
#define STRATA_BENCH_COMMANDS_COMPARE_H_

#include "bench/commands/context.h"

namespace strata::bench {

// Adds the command `compare`, which tests two reports for real differences.
void AddCompare(Command* root);

}  // namespace strata::bench

#endif  // STRATA_BENCH_COMMANDS_COMPARE_H_
