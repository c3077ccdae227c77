#include "base/posix/disk_reads.h"

#include <sys/mman.h>
#include <sys/resource.h>

#include "base/posix/madvise.h"

namespace strata {

uint64_t ThreadDiskReadBytes() {
  constexpr uint64_t kBlockBytes = 512;
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return static_cast<uint64_t>(usage.ru_inblock) * kBlockBytes;
}

// The advice goes to a temporary second mapping. On `mapped` itself, it would
// make every later page fault read that much.
bool ReadHugePage(std::string_view mapped, uint64_t offset, bool ahead) {
  if (offset >= mapped.size()) return false;
  const char* const begin = &mapped[offset - offset % kHugeReadBytes];
  void* const alias = mremap(const_cast<char*>(begin), /*old_len=*/0,
                             2 * kHugeReadBytes, MREMAP_MAYMOVE);
  if (alias == MAP_FAILED) return false;
  const bool read = madvise(alias, 2 * kHugeReadBytes,
                            ahead ? MADV_NORMAL : MADV_RANDOM) == 0 &&
                    madvise(alias, 2 * kHugeReadBytes, MADV_HUGEPAGE) == 0 &&
                    madvise(alias, 1, MADV_POPULATE_READ) == 0;
  munmap(alias, 2 * kHugeReadBytes);
  return read;
}

}  // namespace strata
