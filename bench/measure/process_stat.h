#ifndef STRATA_BENCH_MEASURE_PROCESS_STAT_H_
#define STRATA_BENCH_MEASURE_PROCESS_STAT_H_

#include <cstdint>
#include <optional>
#include <string>

namespace strata::bench {

inline constexpr int kThisProcess = -1;
// The number after `label` in /proc/PID/`file`; 0 if there is none.
uint64_t ProcNumber(int pid, const char* file, const std::string& label);

// The resource usage of this process.
struct ProcessStat {
  double cpu_seconds = 0;       // of all threads, in and out of the kernel
  uint64_t written_bytes = 0;   // made dirty or written past the page cache
  uint64_t rss_anon_bytes = 0;  // private memory
  uint64_t rss_file_bytes = 0;  // pages of mapped files, shared with the cache
};
ProcessStat ReadProcessStat();

// The space that the files below `directory` occupy on the disk.
uint64_t AllocatedBytes(const std::string& directory);

// The bytes that all processes have written to the block device of `path`,
// after a sync of its file system. Nullopt if it has no single device. A
// process's own count takes a small write for a whole folio, which may be
// megabytes.
std::optional<uint64_t> DeviceWrittenBytes(const std::string& path);

struct Mount {
  std::string type = "unknown";  // "ext4"
  std::string options = {};      // "rw,noatime"
};
// The mount that contains `path`.
Mount MountOf(const std::string& path);

// "AMD EPYC ..., 2 cores, Linux 6.1.0, load 0.5"
std::string DescribeMachine();

}  // namespace strata::bench

#endif  // STRATA_BENCH_MEASURE_PROCESS_STAT_H_
