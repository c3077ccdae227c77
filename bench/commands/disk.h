#ifndef STRATA_BENCH_COMMANDS_DISK_H_
#define STRATA_BENCH_COMMANDS_DISK_H_

#include "bench/commands/context.h"

namespace strata::bench {

// Adds the command `disk`, which reports whether a disk suits a member.
void AddDisk(Command* root);

}  // namespace strata::bench

#endif  // STRATA_BENCH_COMMANDS_DISK_H_
