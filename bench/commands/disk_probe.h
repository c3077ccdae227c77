#ifndef STRATA_BENCH_COMMANDS_DISK_PROBE_H_
#define STRATA_BENCH_COMMANDS_DISK_PROBE_H_

#include <cstdint>
#include <string>

#include "base/env.h"
#include "base/status.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"

namespace strata::bench {

inline constexpr uint64_t kProbeFileBytes = 64 << 20;

// Writes to an empty `file` as a member does, for `duration` in all: synced log
// appends, database commits, and bulk writes. The checks of the result are the
// criteria for a member's disk. `file_system` is its type, such as "ext4".
StatusOr<Measurement> ProbeDisk(File* file, const std::string& file_system,
                                Duration duration, Monitor* monitor);

}  // namespace strata::bench

#endif  // STRATA_BENCH_COMMANDS_DISK_PROBE_H_
