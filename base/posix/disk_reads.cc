#include "base/posix/disk_reads.h"

#include <sys/mman.h>
#include <sys/resource.h>

#include <atomic>

#include "base/posix/madvise.h"

namespace strata {
namespace {

struct DiskSample {
  int calls_left = 0;  // calls until the next sample is taken
  bool has_read = false;
  uint64_t reads = 0;
  uint64_t opened_files = 0;
};
// These two variables are shared by all stores, as the kernel's page cache is.
// They affect only prefetching, and no result.
std::atomic<uint64_t> opened_files = 0;
thread_local DiskSample last_sample;

}  // namespace

uint64_t ThreadDiskReadBytes() {
  constexpr uint64_t kBlockBytes = 512;
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return static_cast<uint64_t>(usage.ru_inblock) * kBlockBytes;
}

bool ThreadReadsFromDisk() {
  constexpr int kCallsPerSample = 64;
  DiskSample& sample = last_sample;
  const uint64_t opened = OpenedFiles();
  if (--sample.calls_left < 0 || sample.opened_files != opened) [[unlikely]] {
    rusage usage{};
    getrusage(RUSAGE_THREAD, &usage);
    // A kernel without I/O accounting counts only the page faults.
    const auto reads =
        static_cast<uint64_t>(usage.ru_inblock + usage.ru_majflt);
    sample = {kCallsPerSample - 1, reads != sample.reads, reads, opened};
  }
  return sample.has_read;
}

void ResampleDiskReads() { last_sample.calls_left = 0; }

void NoteOpenedFile() { opened_files.fetch_add(1, std::memory_order_relaxed); }

uint64_t OpenedFiles() { return opened_files.load(std::memory_order_relaxed); }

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
