#pragma once

#include <cstdint>

namespace strata {

// The system's statistics for this process. Unavailable fields are 0.
struct ProcessStats {
  double cpu_seconds = 0;    // of all its threads, in the kernel and outside
  double start_seconds = 0;  // when it began, since 1970
  uint64_t resident_bytes = 0;
  uint64_t virtual_bytes = 0;
  uint64_t max_virtual_bytes = 0;  // UINT64_MAX: no limit
  uint64_t open_files = 0;
  uint64_t max_open_files = 0;
  // IP traffic of the whole network namespace, other processes included.
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;
};

// Reads the current statistics, in about ten system calls.
ProcessStats ReadProcessStats();

}  // namespace strata
