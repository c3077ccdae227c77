#include "base/posix/disk_reads.h"

#include <sys/resource.h>

namespace strata {

uint64_t ThreadDiskReadBytes() {
  constexpr uint64_t kBlockBytes = 512;
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return static_cast<uint64_t>(usage.ru_inblock) * kBlockBytes;
}

}  // namespace strata
