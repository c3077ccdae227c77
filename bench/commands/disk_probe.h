#pragma once

#include <cstdint>
#include <string>

#include "base/env.h"
#include "base/status.h"
#include "bench/commands/file_system.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"

namespace strata::bench {

inline constexpr uint64_t kProbeFileBytes = 64 << 20;

// Writes to an empty `file` as a member does, for `duration` in all: synced log
// writes, database commits, and bulk writes. Before that it runs etcd's test
// for fio. The checks of the result are the criteria for a member's disk.
StatusOr<Measurement> ProbeDisk(File* file, const FileSystem& file_system,
                                Duration duration, Monitor* monitor);

}  // namespace strata::bench
